package phantomdb_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// BenchmarkConcurrent asks how much different kinds of work slow each other down on three complete nodes. Each kind has its own
// line:
//
//   - oltp: transfer moves money between two of 10,000 accounts in 6 shards, read looks at one.
//   - htap: beside them, in one of 20 operations, sum adds up all accounts, and report does for each
//     region, by a join.
//   - admin: beside all these, in one of 130 operations, lead has another node lead a shard of the
//     accounts, reshape merges two of their shards or splits them again, and table makes a table,
//     fills, reads and drops it.
//
// A kind's share of the rate only reflects its weight, so compare its latency with that in the mix
// without the others. The benchmark fails unless every result conserves money, and each account ends
// with the balance that the transfers imply. verified-ops is the number of checked results.
//
//	go test -run='^$' -bench=Concurrent -count=10 .
func BenchmarkConcurrent(b *testing.B) {
	type point struct {
		mix     string
		clients int
	}
	var few, all []point
	axis := harness.Axis("clients", 1, 20, 200)
	for _, mix := range []string{"oltp", "htap", "admin"} {
		for _, clients := range axis {
			all = append(all, point{mix, clients})
			if mix == "admin" || clients == 20 || len(axis) == 1 {
				few = append(few, point{mix, clients})
			}
		}
	}
	open := harness.Share(b, bootBank)
	for _, p := range harness.Points(few, all) {
		b.Run(harness.Name("mix", p.mix, "clients", p.clients, "disk", harness.DiskLabel("sync")), func(b *testing.B) {
			bank := open(b, 10_000)
			bank.verified.Store(0)
			var kinds []load.Kind
			for _, d := range deeds[:mixes[p.mix]] {
				kinds = append(kinds, load.Kind{Name: d.name, Weight: d.weight})
			}
			mix, err := load.NewMix(kinds...)
			require.NoError(b, err)
			clerks := make([]*query.Session, p.clients)
			for i := range clerks {
				clerks[i] = bank.nodes[i%len(bank.nodes)].Engine().Session()
				defer clerks[i].Close(b.Context())
			}
			counters := func() harness.Counters {
				c := bank.counters()
				if p.mix == "admin" {
					c.Elections = 0 // they are what is asked for
				}
				return c
			}
			harness.Run(b, harness.Spec{Clients: p.clients, Mix: mix, Counters: counters}, func(c *harness.Client) error {
				return bank.check(deeds[c.Kind].do(bank, clerks[c.ID], c))
			})
			bank.audit(b)
			b.ReportMetric(float64(bank.verified.Load()), "verified-ops")
		})
	}
}

// A weightedOperation is a kind of operation with its weight in the mix.
type weightedOperation struct {
	name   string
	weight int
	do     func(*bank, *query.Session, *harness.Client) error
}

var deeds = []weightedOperation{
	{"transfer", 800, (*bank).transfer}, {"read", 200, (*bank).read},
	{"sum", 25, (*bank).sum}, {"report", 25, (*bank).report},
	{"lead", 4, (*bank).lead}, {"reshape", 2, (*bank).reshape}, {"table", 2, (*bank).table},
}

// mixes has the number of kinds of operation in each mix.
var mixes = map[string]int{"oltp": 2, "htap": 4, "admin": 7}

// A bank has accounts whose total balance is constant.
type bank struct {
	*trio
	starts []string       // of the shards of accounts
	pairs  []sync.Mutex   // one for each pair of adjacent shards; locked by the client that splits and merges them
	moved  []atomic.Int64 // what transfers have brought to each account
	unsure []atomic.Bool  // whether it is unknown what one has

	wrong    atomic.Pointer[error] // an answer that cannot be
	verified atomic.Int64          // answers that can
}

// each is what an account begins with.
const each = 1_000

// bootBank boots a trio, and creates accounts in 6 shards. Each belongs to one of 20 branches in 5 regions.
func bootBank(b *testing.B, life testing.TB, accounts int) *bank {
	b.Helper()
	t := bootTrio(b, life)
	k := &bank{trio: t, moved: make([]atomic.Int64, accounts), unsure: make([]atomic.Bool, accounts)}
	t.run(b, "create table branches (branch int primary key, region text not null)",
		"insert into branches select i, 'region ' || i % 5 from generate_series(0, 19) i")
	k.starts = t.create(b, "create table accounts (id int primary key, branch int not null, balance bigint not null) shard by hash (id) buckets 6")
	require.Len(b, k.starts, 6)
	k.pairs = make([]sync.Mutex, len(k.starts)/2)
	for i := 0; i < accounts; i += 1_000 {
		t.run(b, fmt.Sprintf("insert into accounts select i, i %% 20, %d from generate_series(%d, %d) i", each, i, min(i+1_000, accounts)-1))
	}
	t.run(b, "analyze")
	return k
}

// errWrong is the error of a result that violates an invariant.
var errWrong = errors.New("it is wrong")

// check records the first wrong result. It ignores other errors.
func (k *bank) check(err error) error {
	if errors.Is(err, errWrong) {
		k.wrong.CompareAndSwap(nil, &err)
	}
	return err
}

func (k *bank) transfer(s *query.Session, c *harness.Client) error {
	from, to, much := c.Rand.IntN(len(k.moved)), c.Rand.IntN(len(k.moved)-1), 1+c.Rand.IntN(10)
	if to >= from {
		to++
	}
	return k.move(c.Context, s, from, to, much)
}

// move moves money from one account to another.
func (k *bank) move(ctx context.Context, s *query.Session, from, to, much int) error {
	r, err := s.Run(ctx, fmt.Sprintf("update accounts set balance = balance + case id when %d then -%d else %d end where id in (%d, %d)", from, much, much, from, to))
	switch {
	case err == nil && r.Changed != 2:
		return fmt.Errorf("%w: a transfer has changed %d accounts", errWrong, r.Changed)
	case err == nil:
		k.moved[from].Add(-int64(much))
		k.moved[to].Add(int64(much))
	case sqlstate.Of(err) == sqlstate.StatementUnknown:
		k.unsure[from].Store(true)
		k.unsure[to].Store(true)
	}
	return err
}

func (k *bank) read(s *query.Session, c *harness.Client) error {
	id := c.Rand.IntN(len(k.moved))
	r, err := s.Run(c.Context, fmt.Sprintf("select branch, balance from accounts where id = %d", id))
	if err != nil {
		return err
	}
	if len(r.Rows) != 1 || r.Rows[0][0].String() != strconv.Itoa(id%20) {
		return fmt.Errorf("%w: account %d is %v", errWrong, id, r.Rows)
	}
	k.verified.Add(1)
	return nil
}

func (k *bank) sum(s *query.Session, c *harness.Client) error {
	return k.checkTotals(c.Context, s, "select sum(balance), count(*) from accounts")
}

func (k *bank) report(s *query.Session, c *harness.Client) error {
	return k.checkTotals(c.Context, s, "select sum(balance), count(*), region from accounts join branches using (branch) group by region order by region")
}

// checkTotals runs a query for balances and numbers of accounts, which must add up to the totals of the bank.
func (k *bank) checkTotals(ctx context.Context, s *query.Session, sql string) error {
	r, err := s.Run(ctx, sql)
	if err != nil {
		return err
	}
	balance, accounts := 0, 0
	for _, row := range r.Rows {
		much, err := strconv.Atoi(row[0].String())
		many, err2 := strconv.Atoi(row[1].String())
		if err := errors.Join(err, err2); err != nil {
			return fmt.Errorf("%w: %w", errWrong, err)
		}
		balance, accounts = balance+much, accounts+many
	}
	if accounts != len(k.moved) || balance != each*accounts {
		return fmt.Errorf("%w: %d accounts have %d, expected %d and %d: %s", errWrong, accounts, balance, len(k.moved), each*len(k.moved), sql)
	}
	k.verified.Add(1)
	return nil
}

// manage locks a pair of shards until done is called.
func (k *bank) manage(c *harness.Client) (left, right string, done func()) {
	first := c.Rand.IntN(len(k.pairs))
	at := first
	for !k.pairs[at].TryLock() {
		if at = (at + 1) % len(k.pairs); at == first {
			k.pairs[at].Lock()
			break
		}
	}
	return k.starts[2*at], k.starts[2*at+1], k.pairs[at].Unlock
}

func (k *bank) lead(_ *query.Session, c *harness.Client) error {
	key, _, done := k.manage(c)
	defer done()
	sh, from := k.leader(key)
	if from < 0 {
		return errors.New("the shard has no leader")
	}
	to := k.nodes[(from+1+c.Rand.IntN(2))%3].Cluster().ID()
	m, ok := sh.On(to)
	if !ok {
		return fmt.Errorf("node %d has no replica of shard %d", to, sh.ID)
	}
	return k.nodes[from].Cluster().Host().Transfer(c.Context, consensus.GroupID(sh.ID), m.Replica)
}

func (k *bank) reshape(_ *query.Session, c *harness.Client) error {
	left, right, done := k.manage(c)
	defer done()
	n := k.nodes[c.ID%len(k.nodes)].Cluster()
	s, err := n.Latest(c.Context)
	if err != nil {
		return err
	}
	l, _ := s.Locate(left)
	if r, _ := s.Locate(right); l.ID != r.ID {
		return n.Merge(c.Context, l.ID)
	}
	_, err = n.Split(c.Context, right)
	return err
}

func (k *bank) table(s *query.Session, c *harness.Client) error {
	name := fmt.Sprintf("notes_%d_%d", c.ID, c.Iter)
	for _, sql := range []string{
		"create table " + name + " (id int primary key, note text)",
		"insert into " + name + " select i, 'note ' || i from generate_series(1, 100) i",
		"select count(*) from " + name,
		"drop table " + name,
	} {
		r, err := s.Run(c.Context, sql)
		if err != nil {
			return err
		}
		if len(r.Rows) == 1 && r.Rows[0][0].String() != "100" {
			return fmt.Errorf("%w: %v rows of 100 are in %s", errWrong, r.Rows[0][0], name)
		}
	}
	return nil
}

// audit fails the benchmark if a result was wrong, or if an account has a wrong balance.
func (k *bank) audit(b *testing.B) {
	b.Helper()
	if err := k.wrong.Load(); err != nil {
		b.Fatal(*err)
	}
	s := k.nodes[0].Engine().Session()
	defer s.Close(b.Context())
	require.NoError(b, k.checkTotals(within(b, time.Minute), s, "select sum(balance), count(*) from accounts"))
	want := make([]string, len(k.moved))
	for i := range want {
		want[i] = strconv.FormatInt(each+k.moved[i].Load(), 10)
	}
	for began := time.Now(); ; {
		r, err := s.Run(b.Context(), "select balance from accounts order by id")
		require.NoError(b, err)
		got := make([]string, len(r.Rows))
		for i, row := range r.Rows {
			if got[i] = row[0].String(); k.unsure[i].Load() {
				got[i] = want[i]
			}
		}
		if slices.Equal(got, want) {
			break
		}
		// What was committed at other nodes a moment ago need not be seen at once.
		if time.Since(began) > 10*time.Second {
			require.Equal(b, want, got)
		}
	}
}
