package exec

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/inverted"
	"github.com/phantomdb/phantomdb/query/internal/plan"
)

// A scan with a plan.TokenSearch searches the inverted indexes of each bucket, and fetches the rows that it finds in key order. The
// filter above it is the recheck. The entries are in the bucket of their rows, so the search is part of the fragment. Only a table that
// is sharded by range can have them in another shard: the session's node searches it.

const (
	// remoteFetchCost is how many times as long the session's node takes to fetch a row as a replica, relative to their scans.
	remoteFetchCost = 8
	// foundKeyBytes is about the memory of a key that a search has read.
	foundKeyBytes = 48
)

// A LockingSource is a Source whose Open locks a row that it reads by its key.
type LockingSource interface {
	Source
	// GetUnlocked returns the row at a key without locking it.
	GetUnlocked(ctx context.Context, key string) (data []byte, there bool, err error)
}

// A tokenSearch is a compiled plan.TokenSearch of a table.
type tokenSearch struct {
	table   *catalog.Table
	query   func(r *run) *inverted.Query
	maxRows int
}

// tokenSearch compiles the search of a scan. It returns nil if there is none.
func (c *compiler) tokenSearch(s *plan.Scan) (*tokenSearch, error) {
	if s.Search == nil {
		return nil, nil
	}
	query, err := c.tokenQuery(s.Search)
	return &tokenSearch{s.Table, query, s.MaxFound}, err
}

// tokenQuery compiles a search into a function that evaluates its operands.
func (c *compiler) tokenQuery(s *plan.TokenSearch) (_ func(r *run) *inverted.Query, err error) {
	if s.Op == plan.Call {
		operand, err := c.expr(s.Operand, &layout{})
		return func(r *run) *inverted.Query {
			v, err := operand.eval(r, &oneRow, batch.All(1))
			if err != nil {
				return nil // the filter reports it, if it needs the operand for a row
			}
			return s.Column.Query(s.Operator, v.Value(0))
		}, err
	}
	parts := make([]func(*run) *inverted.Query, len(s.Args))
	for i, a := range s.Args {
		if parts[i], err = c.tokenQuery(a); err != nil {
			return nil, err
		}
	}
	return func(r *run) *inverted.Query {
		list := make([]*inverted.Query, len(parts))
		for i, part := range parts {
			list[i] = part(r)
		}
		if s.Op == plan.Or {
			return inverted.Or(list...)
		}
		return inverted.And(list...)
	}, nil
}

// isColocated reports whether the index entries of a table are in the same shard as their rows.
func isColocated(t *catalog.Table) bool { return t.Group.Method != catalog.Range }

// findKeys returns the sorted primary keys of the rows of a bucket that may match, and reserves their memory in m. found is false
// if the bucket must be scanned: too many rows match, memory is short, or the source lacks the index.
func (s *tokenSearch) findKeys(m *reservation, bucket int) (keys []string, found bool, err error) {
	r, maxRows, bytes := m.r, s.maxRows, int64(0)
	if r.input.Remote != nil {
		maxRows /= remoteFetchCost
	} else if !isColocated(s.table) {
		return nil, false, nil
	}
	keys, found, err = s.query(r).Search(func(index uint16, prefix string) inverted.Entries {
		start, _ := s.table.IndexSpan(bucket, index)
		start += prefix
		rows := r.input.Source.Open(r.ctx, start, string(toPrefixEnd([]byte(start))))
		return func(visit func(string) bool) (bool, error) {
			more, err := rows(func(key string, _ []byte) bool {
				bytes += foundKeyBytes
				return visit(key[catalog.IndexPrefixBytes:])
			})
			if err == nil && !m.tryGrowTo(bytes) {
				err = errTooLarge
			}
			return more, err
		}
	}, maxRows)
	if m.setReserved(int64(len(keys)) * foundKeyBytes); errors.Is(err, errTooLarge) {
		return nil, false, nil
	}
	return keys, found, err
}

// open returns the rows of a span that may match, in key order. It returns nil if the span must be scanned. s may be nil.
func (s *tokenSearch) open(r *run, at span) (Rows, error) {
	if s == nil || at.end == at.start+"\x00" {
		return nil, nil
	}
	m := &reservation{r: r}
	keys, found, err := s.findKeys(m, at.bucket)
	if !found {
		return nil, err
	}
	prefix, _ := s.table.Span(at.bucket)
	return func(visit func(string, []byte) bool) (more bool, err error) {
		for more = true; more && err == nil && len(keys) > 0; keys = keys[1:] {
			if key := prefix + keys[0]; key >= at.start && key < at.end {
				more, err = fetchUnlocked(r, key, visit)
			}
		}
		if len(keys) == 0 {
			m.setReserved(0)
		}
		return len(keys) > 0, err
	}, nil
}

// fetchUnlocked calls visit for the row at a key, if there is one, and reports whether visit wants more rows. It takes no lock,
// because the row may fail the recheck.
func fetchUnlocked(r *run, key string, visit func(string, []byte) bool) (more bool, err error) {
	if from, ok := r.input.Source.(LockingSource); ok {
		data, there, err := from.GetUnlocked(r.ctx, key)
		return err == nil && (!there || visit(key, data)), err
	}
	more = true
	_, err = r.input.Source.Open(r.ctx, key, key+"\x00")(func(key string, data []byte) bool {
		more = visit(key, data)
		return true
	})
	return more, err
}

// searchesHere reports whether the fragment is to run on this node, because only this node can search its table and the search
// finds few rows. It reads the index to find out. inner is a run of the fragment.
func (s *tokenSearch) searchesHere(inner *run) (bool, error) {
	if s == nil || isColocated(s.table) {
		return false, nil
	}
	_, found, err := s.findKeys(&reservation{r: inner}, 0)
	return found, err
}
