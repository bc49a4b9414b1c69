package exec

import (
	"cmp"
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inverted"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A scan with a plan.TokenSearch searches the inverted indexes of each bucket, and fetches the rows that it finds in key order. The
// filter above it is the recheck. The entries follow the rows of their bucket, so the search is part of the fragment while one shard has
// both. Once an ordered table has been split, the session's node reads the posting lists, and sends the keys with the fragment.

const (
	// foundKeyBytes is about the memory of a key that a search has read.
	foundKeyBytes = 48
)

// A LockingSource is a Source whose Open locks a row that it reads by its key.
type LockingSource interface {
	Source
	// GetUnlocked returns the row at a key without locking it.
	GetUnlocked(ctx context.Context, key string) (data []byte, there bool, err error)
}

// A spanSource is a Source that has only the keys of a span.
type spanSource interface{ Span() (start, end string) }

// A shardLocator is a Remote that knows where shards end.
type shardLocator interface{ InOneShard(start, end string) bool }

// A tokenSearch is a compiled plan.TokenSearch of a table.
type tokenSearch struct {
	table *catalog.Table
	// queries returns the queries whose rows it unites.
	queries func(r *run) ([]*inverted.Query, error)
	maxRows int
	indexes []uint16
}

// tokenSearch compiles the search of a scan. It returns nil if there is none.
func (c *compiler) tokenSearch(s *plan.Scan) (*tokenSearch, error) {
	if s.Search == nil {
		return nil, nil
	}
	search := &tokenSearch{table: s.Table, maxRows: s.MaxFound, indexes: s.Search.Indexes()}
	if s.Search.Op == plan.Param {
		search.queries = func(r *run) ([]*inverted.Query, error) {
			return inverted.DecodeQueries(r.input.Params[s.Search.Operand.N-1].Text())
		}
		return search, nil
	}
	query, err := c.tokenQuery(s.Search, &layout{})
	search.queries = func(r *run) ([]*inverted.Query, error) { return query(r, &oneRow, batch.All(1)), nil }
	return search, err
}

// A tokenQuery returns the query for each of some rows.
type tokenQuery func(r *run, b *batch.Batch, rows []int32) []*inverted.Query

var noOption = &plan.Expr{Op: plan.Constant, Type: plan.Boolean}

// tokenQuery compiles a search whose operands are computed for rows with a layout.
func (c *compiler) tokenQuery(s *plan.TokenSearch, l *layout) (_ tokenQuery, err error) {
	if s.Op == plan.Call {
		operand, err := c.expr(s.Operand, l)
		option, errOption := c.expr(cmp.Or(s.Option, noOption), l)
		return func(r *run, b *batch.Batch, rows []int32) []*inverted.Query {
			list := make([]*inverted.Query, len(rows))
			operands, err := operand.eval(r, b, rows)
			options, errOption := option.eval(r, b, rows)
			if err == nil && errOption == nil { // or the recheck reports it, if it needs the operand for a row
				for n, i := range rows {
					list[n] = s.Column.Query(s.Operator, operands.Value(int(i)), options.Value(int(i)))
				}
			}
			return list
		}, cmp.Or(err, errOption)
	}
	parts := make([]tokenQuery, len(s.Args))
	for i, a := range s.Args {
		if parts[i], err = c.tokenQuery(a, l); err != nil {
			return nil, err
		}
	}
	combine := inverted.And
	if s.Op == plan.Or {
		combine = inverted.Or
	}
	return func(r *run, b *batch.Batch, rows []int32) []*inverted.Query {
		operands := make([]*inverted.Query, len(rows)*len(parts))
		for i, part := range parts {
			for n, q := range part(r, b, rows) {
				operands[n*len(parts)+i] = q
			}
		}
		list := make([]*inverted.Query, len(rows))
		for n := range list {
			list[n] = combine(operands[n*len(parts):][:len(parts)]...)
		}
		return list
	}, nil
}

// isAvailable reports whether the source of a run has the entries of a bucket.
func (s *tokenSearch) isAvailable(r *run, bucket int) bool {
	source, ok := r.input.Source.(spanSource)
	if !ok {
		return true
	}
	from, to := source.Span()
	start, _ := s.table.IndexSpan(bucket, s.indexes[0])
	_, end := s.table.IndexSpan(bucket, s.indexes[len(s.indexes)-1])
	return from <= start && end <= to
}

// findKeys returns the sorted primary keys of the rows of a bucket that may match, and reserves their memory in m. found is false
// if the bucket must be scanned: too many rows match, memory is short, or the source lacks the index.
func (s *tokenSearch) findKeys(m *reservation, bucket int) (keys []string, found bool, err error) {
	r, bytes := m.r, int64(0)
	queries, err := s.queries(r)
	if err != nil || !s.isAvailable(r, bucket) {
		return nil, false, err
	}
	keys, found, err = inverted.SearchAll(queries, func(index uint16, first, last string) inverted.Entries {
		start, _ := s.table.IndexSpan(bucket, index)
		var buffer [128]byte
		rows := r.input.Source.Open(r.ctx, start+first, string(toPrefixEnd(append(append(buffer[:0], start...), last...))))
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
	}, s.maxRows)
	if m.setReserved(int64(len(keys)) * foundKeyBytes); errors.Is(err, errTooLarge) {
		return nil, false, nil
	}
	return keys, found, err
}

// open returns the rows of a span that may match, in key order. It returns nil if the span must be scanned. s may be nil.
func (s *tokenSearch) open(r *run, at span) (Rows, error) {
	switch {
	case s == nil || at.isKey() && r.input.points == nil:
		return nil, nil
	case at.isKey(): // a result of searchFirst
		return func(visit func(string, []byte) bool) (bool, error) {
			_, err := fetchUnlocked(r, at.start, visit)
			return false, err
		}, nil
	case r.input.points != nil:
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

// searchesFirst reports whether the session's node must search for a fragment, because no replica can: its ordered table is not in one
// shard with the entries.
func (o *gatherOp) searchesFirst(in *Input) bool {
	s := o.access.search
	if s == nil || s.table.Group.Method != catalog.Range || len(o.tables) > 1+len(s.indexes) {
		return false
	}
	shards, ok := in.Remote.(shardLocator)
	whole := o.bucketCall(0)
	return !ok || !shards.InOneShard(whole.Start, whole.End)
}

// searchFirst returns the keys of the rows in some spans of an ordered table that may match, or the spans if these must be scanned.
func (s *tokenSearch) searchFirst(r *run, within []span) ([]span, error) {
	keys, found, err := s.findKeys(&reservation{r: r}, 0)
	if !found {
		return append([]span{}, within...), err
	}
	prefix, _ := s.table.Span(0)
	list := make([]span, 0, len(keys))
	for _, key := range keys {
		end := prefix + key + "\x00"
		at := span{start: end[:len(end)-1], end: end}
		for len(within) > 0 && within[0].end <= at.start {
			within = within[1:]
		}
		if len(within) > 0 && within[0].start <= at.start {
			list = append(list, at)
		}
	}
	return list, nil
}
