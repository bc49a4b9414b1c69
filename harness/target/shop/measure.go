package shop

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
)

// A Case is a query or a transaction, with the clients that run it.
type Case struct {
	// Client is pgx, the driver, or raw, a minimal client.
	Client string
	// Query is the name of a query: select1, point, scatter, join, topn or update, which commits.
	Query string
	// Clients is the number of concurrent clients, each with its own connection.
	Clients int
	// Prepared selects a prepared statement. Otherwise each query is a simple query with different constants.
	Prepared bool
	// Mix is the name of a transaction: tpcb-like, simple-update or select-only of pgbench,
	// oltp_read_write or oltp_write_only of sysbench, or hotrow. Its statements are prepared, and
	// Client, Query and Prepared have no meaning.
	Mix string
}

// Cases returns the queries to measure: a few, or all with the full matrix.
func Cases() (list []Case) {
	for _, client := range harness.Points([]string{"pgx"}, []string{"pgx", "raw"}) {
		for _, q := range queries {
			for _, clients := range harness.Axis("clients", harness.Points([]int{1, 20}, []int{1, 20, 64})...) {
				for _, prepared := range harness.Points([]bool{true}, []bool{true, false}) {
					list = append(list, Case{Client: client, Query: q.name, Clients: clients, Prepared: prepared})
				}
			}
		}
	}
	return list
}

// Mixes returns the transactions to measure. hotrow is only included if clients can wait for each other.
func Mixes() (list []Case) {
	for _, m := range mixes {
		for _, clients := range harness.Axis("clients", harness.Points([]int{1, 20}, []int{1, 20, 64})...) {
			if m.name != hotRow || clients > 1 {
				list = append(list, Case{Mix: m.name, Clients: clients})
			}
		}
	}
	return list
}

// Name returns the case's part of the benchmark name.
func (c Case) Name() string {
	if c.Mix != "" {
		return harness.Name("mix", c.Mix, "clients", c.Clients)
	}
	return harness.Name("client", c.Client, "query", c.Query, "clients", c.Clients, "prepared", c.Prepared)
}

// data returns the tables that the case uses.
func (c Case) data() *dataset {
	if c.Mix != "" {
		return findMix(c.Mix).data
	}
	return &shopTables
}

func (c Case) queryTemplate() *queryTemplate {
	return &queries[slices.IndexFunc(queries, func(q queryTemplate) bool { return q.name == c.Query })]
}

// A System is a database that a benchmark has started.
type System struct {
	Addresses []string // of its nodes
	Buckets   int      // hash buckets of each table
	Spec      harness.Spec
	_         struct{}
}

// Measure measures cases, each as a subbenchmark of b whose name begins with prefix. start starts a new system
// for each case. If the user has given servers (PHANTOM_TARGET), all cases share their tables instead, and the
// first failure ends the benchmark.
func Measure(b *testing.B, prefix string, cases []Case, start func(b *testing.B) System) {
	b.Helper()
	targets := harness.Targets()
	theirs := map[*dataset]*Shop{}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(b.Context()), time.Minute)
		defer cancel()
		for _, s := range theirs {
			if err := s.Drop(ctx); err != nil {
				b.Error(err)
			}
		}
	}()
	for _, c := range cases {
		ok := b.Run(prefix+c.Name(), func(b *testing.B) {
			harness.Begin(b)
			if len(targets) == 0 {
				system := start(b)
				s, err := openDataset(b.Context(), system.Addresses, "", system.Buckets, c.data())
				if err != nil {
					b.Fatal(err)
				}
				s.RunQueries(b, c, system.Spec)
				return
			}
			s := theirs[c.data()]
			if s == nil {
				var err error
				if s, err = openDataset(b.Context(), targets, scratchPrefix(), 0, c.data()); err != nil {
					b.Fatal(err)
				}
				theirs[c.data()] = s
			}
			s.RunQueries(b, c, harness.Spec{Elsewhere: true})
		})
		if !ok && len(targets) > 0 {
			return
		}
	}
}

// scratchPrefix returns a prefix for the tables on a server of the user, with which no other table begins.
func scratchPrefix() string { return "phantom_" + strings.ToLower(rand.Text()[:8]) + "_" }

// RunQueries runs the queries of a case, or the transactions of its Mix, with all its clients. That is the
// measured part of b.
func (s *Shop) RunQueries(b *testing.B, c Case, spec harness.Spec) {
	b.Helper()
	spec.Clients = c.Clients
	if c.Mix != "" {
		s.transact(b, findMix(c.Mix), spec)
		return
	}
	clients := make([]client, c.Clients)
	for i := range clients {
		var err error
		if clients[i], err = s.newClient(b.Context(), c, i); err != nil {
			b.Fatal(err)
		}
		defer clients[i].close()
	}
	q := c.queryTemplate()
	harness.Run(b, spec, func(h *harness.Client) error { return clients[h.ID].execute(h.Context, q.args(h.Rand)) })
}
