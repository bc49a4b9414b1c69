package query

import (
	"context"
	"errors"
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// writing returns a context in which the checks of the table and of its domains see the session.
func (c *Copy) writing(ctx context.Context) context.Context {
	if !rowwriter.ChecksUseSession(c.table) && !c.table.CompletesRows() {
		return ctx
	}
	return c.s.writing(ctx, c.s.block.began)
}

// copiedColumns returns the columns that COPY TO sends of a table, as SQL. Without a list these are all but the generated ones, which
// COPY FROM does not accept. For a system relation the result may be just "*".
func (st *statement) copiedColumns(ctx context.Context, s *pgquery.CopyStmt) (list []string, err error) {
	err = st.session.inBlockOrReadOnly(ctx, func(tx *txn.Tx) error {
		schema, err := st.session.schemaFor(ctx, tx)
		if err != nil {
			return err
		}
		schema, list = st.session.underSearchPath(schema), nil
		if name := syntax.RelationName(schema, s.Relation); schema.Table(name) == nil && schema.Sequence(name) == nil { // a system relation, or none
			for _, n := range s.Attlist {
				list = append(list, syntax.QuoteName(n.GetString_().GetSval()))
			}
			if list == nil {
				list = []string{"*"}
			}
			return nil
		}
		t, columns, err := binder.BindCopy(schema, st.sql, s)
		for _, i := range columns {
			list = append(list, syntax.QuoteName(t.Columns[i].Name))
		}
		return err
	})
	return list, err
}

// FailAt adds to err the position in the client's data at which it occurred, such as "line 3, column a". It returns err unchanged if
// that is not a sqlstate.Error, or has a context already.
func (c *Copy) FailAt(place string, err error) error {
	var known *sqlstate.Error
	if errors.As(err, &known) && known.Context == "" {
		return known.In("COPY " + c.table.Name + ", " + place)
	}
	return err
}

// locateViolation adds to a constraint violation the input line number of the row that caused it, if that is one of rows.
// Constraints are checked for many rows at once, so it finds the row by the detail of the error.
func (c *Copy) locateViolation(err error, rows [][]value.Value, lines []int) error {
	known, detail := sqlerror.RowDetailOf(err)
	if detail == nil || known.Table != c.table.Name {
		return err
	}
	found := -1
	for i, values := range rows {
		if known.Code == sqlstate.UniqueViolation && hasDuplicateKey(c.table, values, known.Constraint, detail.Key) {
			isSecond := found >= 0
			if found = i; isSecond { // of two rows with a key, the later one is the duplicate
				break
			}
		} else if detail.Cells != nil && slices.Equal(detail.Cells, sqlerror.FailingRow(c.table, values).Cells) {
			found = i
			break
		}
	}
	if found < 0 {
		return err
	}
	return c.FailAt("line "+strconv.Itoa(lines[found]), err)
}

// hasDuplicateKey reports whether a row has the key that a unique violation names. It returns false for expression and
// partial indexes.
func hasDuplicateKey(t *catalog.Table, values []value.Value, constraint, key string) bool {
	columns := t.Key
	if constraint != t.KeyName() {
		columns = nil
		for i := range t.Indexes {
			if x := &t.Indexes[i]; x.Name == constraint && !x.Computes() {
				columns = x.Columns
			}
		}
	}
	return columns != nil && key == t.Text(columns, values)
}

// write writes the collected rows, and adds the line of the client's data to a constraint violation.
func (c *Copy) write(ctx context.Context) (err error) {
	rows, lines := c.rows, c.lines
	c.rows, c.lines, c.bytes = nil, lines[:0], 0
	switch w := &c.writer; {
	case w.router != nil:
		return c.s.discloseRow(w.command.flush(ctx, false), nil)
	case w.command != nil:
		err = w.flush(ctx, false)
	default:
		err = c.writeBatch(c.writing(ctx), rows)
	}
	if err != nil {
		return c.s.discloseRow(c.locateViolation(err, rows, lines), []plan.RequiredPrivilege{c.insertPrivilege()})
	}
	return nil
}

// writeBatch passes rows to the writer, after it has chosen their store: the bulk load, or the transaction.
func (c *Copy) writeBatch(ctx context.Context, rows [][]value.Value) error {
	if !c.wrote && c.load == nil && !c.s.block.loads.IsEmpty() { // a few rows, in a transaction block with loads
		if err := c.maybeBeginLoad(ctx); err != nil {
			return err
		}
	}
	c.wrote = true
	w := &c.writer
	if c.load == nil {
		if err := catalog.HoldTableVersion(c.s.block.tx, c.table); err != nil { // before the transaction has a later timestamp
			return err
		}
		if err := c.s.writeLoadsInBlock(ctx); err != nil {
			return err
		}
		return w.write(ctx, w.change, rowwriter.NewChangedRows(ctx, c.s.engine.runner, rows), false)
	}
	w.load = c.load.Rows
	c.encoded, c.rows = rows, rows[:0] // a load keeps no rows
	return w.writeRows(ctx, &rowBatch{event: catalog.Insert, rows: rows, own: rows}, nil)
}
