package query

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// relationSizes computes a function such as pg_relation_size for several rows. The result is null for an unknown relation.
func (s *Session) relationSizes(ctx context.Context, name string, args [][]value.Value) ([]value.Value, error) {
	sizes := make([]value.Value, len(args))
	var spans []meta.Span
	var rowOfSpan []int // by span: the row for which it counts
	for i, a := range args {
		var list []meta.Span
		known := true
		var err error
		if name == function.DatabaseSize {
			list, err = s.databaseSpans(ctx, a[0])
		} else {
			list, known = system.SpansOf(s.latestSchema(), a[0].Int(), name)
			if len(a) > 1 && a[1].Text() != "main" { // another fork; there is none
				list = nil
			}
		}
		if err != nil {
			return nil, err
		}
		if known {
			sizes[i] = value.NewInt(value.Int8, 0)
		}
		for _, span := range list {
			spans, rowOfSpan = append(spans, span), append(rowOfSpan, i)
		}
	}
	if len(spans) == 0 {
		return sizes, nil
	}
	bytes, err := s.engine.sizesOf(ctx, spans)
	for i, n := range bytes {
		sizes[rowOfSpan[i]] = value.NewInt(value.Int8, sizes[rowOfSpan[i]].Int()+n)
	}
	return sizes, err
}

// databaseSpans returns the key spans of a database, which v identifies by name or OID. An unknown name is an error, and an unknown
// OID has no spans.
func (s *Session) databaseSpans(ctx context.Context, v value.Value) ([]meta.Span, error) {
	if _, err := s.engine.cluster.Directory(ctx); err != nil {
		return nil, err
	}
	for _, db := range s.databases() {
		if v.Kind() == value.Text && db.Name != v.Text() || v.Kind() != value.Text && int64(system.DatabaseOID(db)) != v.Int() {
			continue
		}
		root := db.Root()
		var list []meta.Span
		if s.db.Root().ID() == root.ID() { // the sum of the sizes of its tables
			for t := range s.latestSchema().AllTables() {
				tableSpans, _ := system.SpansOf(s.latestSchema(), int64(system.TableOID(t)), function.TotalRelationSize)
				list = append(list, tableSpans...)
			}
			return append(list, root.Span()), nil
		}
		err := s.inBlockOrReadOnly(ctx, func(tx *txn.Tx) (err error) {
			list, err = root.Rows(ctx, tx)
			return err
		})
		return append(list, root.Span()), err
	}
	if v.Kind() == value.Text {
		return nil, sqlstate.New(sqlstate.UndefinedDatabase, "database %q does not exist", v.Text())
	}
	return nil, nil
}

// sizesOf returns the approximate size of each span in the files of one of its replicas.
func (e *Engine) sizesOf(ctx context.Context, spans []meta.Span) ([]int64, error) {
	for {
		var calls []txn.Call
		var rowOfSpan []int
		for i, span := range spans {
			for _, part := range e.runner.Node.Parts(span) { // a call for keys that no shard has would wait for one
				calls, rowOfSpan = append(calls, txn.Call{Start: part.Span.Start, End: part.Span.End}), append(rowOfSpan, i)
			}
		}
		var answers [][]byte
		err := e.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
			answers, err = tx.Compute(ctx, rowsource.SizeProgram, calls)
			return err
		})
		if errors.Is(err, cluster.ErrSplit) { // by then this node knows the new shards
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("query: size of relations: %w", err)
		}
		sizes := make([]int64, len(spans))
		for i, b := range answers {
			n, _ := binary.Varint(b)
			sizes[rowOfSpan[i]] += n
		}
		return sizes, nil
	}
}
