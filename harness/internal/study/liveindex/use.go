package liveindex

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// A use says whether the application has searched an index.
type use int

const (
	unused use = iota
	// maybeUsed says that only other nodes can have counted scans, for statements whose plans are unknown.
	maybeUsed
	used
)

// useCounters count the uses of an index. PhantomDB counts the scans at each node, but the statements of all nodes. So there every call
// that could search the index counts too.
type useCounters struct {
	scans float64
	calls map[string]float64 // by the statement's text
}

// total changes with every use.
func (u useCounters) total() float64 {
	total := u.scans
	for _, calls := range u.calls {
		total += calls
	}
	return total
}

func (m *Manager) countUses(ctx context.Context, e *entry, sc *scope) (useCounters, error) {
	all, err := m.session.readCatalog(ctx)
	ours, _ := all.owned(e)
	u := useCounters{scans: ours.scans(), calls: map[string]float64{}}
	if err != nil || !m.session.isPhantomDB {
		return u, err
	}
	statements, err := m.snapshot(ctx)
	for sql, c := range statements {
		if sc.mayUse(sql, e.Columns) {
			u.calls[sql] = c.calls
		}
	}
	return u, err
}

// useBetween returns the use of a new index between two counts. A plan of PhantomDB does not depend on the values of parameters, so this
// node can tell the plan that another has run. The plan proves no absence: the view shows constants as parameters, and no function's body.
func (m *Manager) useBetween(ctx context.Context, e *entry, first, last useCounters) (u use, err error) {
	if last.scans > 0 {
		return used, nil
	}
	err = m.session.withPath(ctx, e.SearchPath, func() error {
		for sql, calls := range last.calls {
			if calls == first.calls[sql] {
				continue
			}
			u = maybeUsed
			plan, _ := sqlrows.Text(ctx, m.session.conn, "explain (format text) "+sql, nullsFor(sql)...) // some statements have none
			if slices.ContainsFunc(e.Parts, func(p *part) bool { return strings.Contains(plan, p.Name) }) {
				u = used
				break
			}
		}
		return ctx.Err()
	})
	return u, err
}

// nullsFor returns a null for each parameter of a statement.
func nullsFor(sql string) [][]byte {
	const maxParameters = 1<<16 - 1 // of the protocol
	count := 0
	for kind, text := range sqllex.All(sql) {
		if n, err := strconv.Atoi(text[1:]); kind == sqllex.Parameter && err == nil {
			count = max(count, n)
		}
	}
	return make([][]byte, min(count, maxParameters))
}
