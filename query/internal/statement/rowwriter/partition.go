package rowwriter

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A compiledKey computes a partition key that has expressions.
type compiledKey struct {
	program *exec.RowExpressions
	calls   exec.Caller
	err     error
}

func compileKey(t *catalog.Table) *compiledKey {
	bound, err := binder.BindPartitionKey(t)
	c := &compiledKey{calls: plexec.CallsOf(t), err: err}
	if err == nil {
		c.program, c.err = exec.CompileRowExpressions(bound.List, bound.Columns, bound.Types)
	}
	return c
}

// PartitionKeys returns the keys that a row of the table shape has in the partitioned tables above and below that.
func PartitionKeys(ctx context.Context, shape *catalog.Table, row []value.Value) inheritance.KeyFunc {
	return func(t *catalog.Table) (key []value.Value, err error) {
		x := t.Inheritance.Key
		if !x.Computes() {
			for _, i := range x.Columns {
				key = append(key, row[shape.Column(t.Columns[i].Name)])
			}
			return key, nil
		}
		c := t.Derive("partition key", func() any { return compileKey(t) }).(*compiledKey) //nolint:forcetypeassert // see the function
		if c.err != nil {
			return nil, c.err
		}
		own, keys := make([]value.Value, len(t.Columns)), make([][]value.Value, 1)
		for _, i := range x.Inputs() {
			own[i] = row[shape.Column(t.Columns[i].Name)]
		}
		err = c.program.Eval(ctx, &exec.Input{Bucket: -1, Calls: c.calls}, [][]value.Value{own}, keys)
		return keys[0], err
	}
}

// CheckBounds returns an error if a table is a partition, and a new row does not belong to it.
func CheckBounds(ctx context.Context, schema *catalog.Schema, t *catalog.Table, row []value.Value) error {
	if !t.IsPartition() {
		return nil
	}
	if ok, err := inheritance.IsInBounds(schema, t, PartitionKeys(ctx, t, row)); ok || err != nil {
		return err
	}
	return sqlstate.Wrap(sqlstate.CheckViolation, sqlerror.FailingRow(t, row), "new row for relation %q violates partition constraint", t.Name).On(t.QualifiedName(), "", "")
}

// Route returns the table that stores a new row of t.
func Route(ctx context.Context, schema *catalog.Schema, t *catalog.Table, row []value.Value) (*catalog.Table, error) {
	if err := CheckBounds(ctx, schema, t, row); err != nil {
		return nil, err
	}
	found, err := inheritance.Route(schema, t, PartitionKeys(ctx, t, row))
	if err == nil && found.IsPartitioned() {
		err = sqlstate.Wrap(sqlstate.CheckViolation, sqlerror.FailingRow(t, row), "no partition of relation %q found for row", found.Name).On(found.QualifiedName(), "", "")
	}
	return found, err
}
