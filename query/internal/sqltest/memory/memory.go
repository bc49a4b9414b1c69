package memory

import (
	"context"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/naive"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// maxJoinRows bounds the result of a join, because generated statements can have huge cross joins.
const maxJoinRows = 100_000

// An Answer runs the plan of a statement without parameters.
type Answer func(ctx context.Context, q *plan.Query, d *Tables) ([][]value.Value, error)

// Naive runs plans with package naive.
func Naive(ctx context.Context, q *plan.Query, d *Tables) ([][]value.Value, error) {
	return naive.Answer(ctx, q, naive.Input{Params: system.FactsWithoutSession(q.Facts), Scan: d.scan, Now: value.NewTimestamp(0), Limit: maxJoinRows})
}

// Optimized optimizes plans and runs them with package naive.
func Optimized(ctx context.Context, q *plan.Query, d *Tables) ([][]value.Value, error) {
	return Naive(ctx, plan.Optimize(q, nil), d)
}

// A Tables is a database in memory. It is for one goroutine.
type Tables struct {
	answer  Answer
	buckets int

	schema    catalog.Schema
	lastID    uint32 // of tables
	lastRowID int64  // generated key of tables without a primary key
	rows      map[string][]byte
	keys      []string // of rows, in order; nil if they have changed
	// decoded has the rows of tables that have not changed since they were read, by name.
	decoded map[string][][]value.Value
	// savepoint has the rows from the start of the transaction, nil outside of one.
	savepoint map[string][]byte
}

// New returns an empty database. Tables have that many buckets unless they specify them.
func New(answer Answer, buckets int) *Tables {
	return &Tables{
		answer: answer, buckets: buckets, schema: catalog.Schema{Tables: map[string]*catalog.Table{}},
		rows: map[string][]byte{}, decoded: map[string][][]value.Value{},
	}
}

// Answer sets the executor that runs the plans.
func (d *Tables) Answer(a Answer) { d.answer = a }

// Run runs the first statement of sql and returns its rows. It supports SELECT, INSERT without ON CONFLICT, UPDATE, DELETE,
// CREATE TABLE, CREATE INDEX, DROP TABLE, BEGIN and ROLLBACK.
func (d *Tables) Run(ctx context.Context, sql string) ([][]value.Value, error) {
	sql, division, err := parse.CutShardClause(sql)
	if err != nil {
		return nil, err
	}
	list, err := parse.Parse(sql)
	if err != nil || len(list) == 0 {
		return nil, err
	}
	n := list[0].Stmt
	switch {
	case n.GetCreateStmt() != nil:
		return nil, d.createTable(sql, n.GetCreateStmt(), division)
	case n.GetIndexStmt() != nil:
		return nil, d.createIndex(ctx, sql, n.GetIndexStmt())
	case n.GetDropStmt().GetRemoveType() == pgquery.ObjectType_OBJECT_TABLE:
		return nil, d.dropTables(n.GetDropStmt())
	case n.GetTransactionStmt() != nil:
		return nil, d.runTransactionStatement(n.GetTransactionStmt())
	case n.GetSelectStmt() != nil:
		q, err := binder.Bind(&d.schema, sql, n.GetSelectStmt(), nil)
		if err != nil {
			return nil, err
		}
		return d.runQuery(ctx, q)
	}
	var c *binder.Change
	switch {
	case n.GetInsertStmt() != nil:
		c, err = binder.BindInsert(&d.schema, sql, n.GetInsertStmt(), nil)
	case n.GetUpdateStmt() != nil:
		c, err = binder.BindUpdate(&d.schema, sql, n.GetUpdateStmt(), nil)
	case n.GetDeleteStmt() != nil:
		c, err = binder.BindDelete(&d.schema, sql, n.GetDeleteStmt(), nil)
	default:
		err = sqlstate.New(sqlstate.FeatureNotSupported, "this statement is not supported")
	}
	if err == nil && c.Conflict != nil {
		err = sqlstate.New(sqlstate.FeatureNotSupported, "ON CONFLICT is not supported")
	}
	if err != nil {
		return nil, err
	}
	rows, err := d.runQuery(ctx, c.Rows)
	if err != nil {
		return nil, err
	}
	return d.applyChange(c, rows)
}

// runQuery runs a plan, and removes the hidden columns of the result. It refuses a statement with parameters.
func (d *Tables) runQuery(ctx context.Context, q *plan.Query) ([][]value.Value, error) {
	if len(q.Params) > len(q.Facts) {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $1")
	}
	rows, err := d.answer(ctx, q, d)
	for i, r := range rows {
		rows[i] = r[:len(r)-q.Hidden]
	}
	return rows, err
}

// scan implements naive.Input.Scan: it calls visit for each row of t in key order. It caches the decoded rows.
func (d *Tables) scan(_ context.Context, t *catalog.Table, visit func([]value.Value) error) error {
	rows, there := d.decoded[t.Name]
	if !there {
		for _, key := range d.sortedKeys() {
			for bucket := range t.Group.Buckets {
				if start, end := t.Span(bucket); key < start || key >= end {
					continue
				}
				values := make([]value.Value, len(t.Columns))
				if err := t.Decode(key, string(d.rows[key]), values); err != nil {
					return err
				}
				rows = append(rows, values)
			}
		}
		d.decoded[t.Name] = rows
	}
	for _, r := range rows {
		if err := visit(r); err != nil {
			return err
		}
	}
	return nil
}

// sortedKeys returns the keys of all rows in order.
func (d *Tables) sortedKeys() []string {
	if d.keys == nil {
		d.keys = slices.Sorted(maps.Keys(d.rows))
	}
	return d.keys
}

// createTable binds CREATE TABLE and adds the table to the schema. By default it is hashed by its key; by can name other
// columns and buckets, and a range or reference table gets one bucket.
func (d *Tables) createTable(sql string, s *pgquery.CreateStmt, by parse.ShardClause) error {
	t, _, err := binder.BindCreateTable(&d.schema, sql, s)
	if err != nil {
		return err
	}
	d.lastID++
	t.ID, t.Shard = d.lastID, t.Key
	t.Group = catalog.Group{ID: t.ID, Method: catalog.Hash, Buckets: d.buckets}
	switch by.By {
	case "range", "reference":
		t.Group.Buckets, t.Shard = 1, nil
	case "hash":
		t.Shard = nil
		for _, name := range by.Columns {
			t.Shard = append(t.Shard, t.Column(name))
		}
		if by.Buckets > 0 {
			t.Group.Buckets = by.Buckets
		}
		if err := t.CheckShardKey(t.Shard); err != nil {
			return err
		}
	}
	d.setTable(t.Name, t)
	return nil
}

// setTable replaces the schema by one in which the name refers to t, or to no table if t is nil.
func (d *Tables) setTable(name string, t *catalog.Table) {
	tables := maps.Clone(d.schema.Tables)
	if tables[name] = t; t == nil {
		delete(tables, name)
	}
	d.schema = catalog.Schema{Tables: tables}
}

// createIndex runs CREATE INDEX, and adds the entries of the existing rows. It refuses expression and partial
// indexes.
func (d *Tables) createIndex(ctx context.Context, sql string, s *pgquery.IndexStmt) error {
	t, x, err := binder.BindIndex(&d.schema, sql, s)
	if err != nil {
		return err
	}
	if x.Computes() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "expression indexes and partial indexes are not supported here")
	}
	t = t.Copy()
	x = t.AddIndex(x)
	d.setTable(t.Name, t)
	defer func() { d.keys = nil }() // scan caches the sorted keys before the entries are added
	return d.scan(ctx, t, func(values []value.Value) error {
		e := t.Entries(values)[len(t.Indexes)]
		if _, there := d.rows[e.Key]; there && e.Unique {
			return sqlstate.New(sqlstate.UniqueViolation, "could not create unique index %q", x.Name)
		}
		d.rows[e.Key] = e.Value
		return nil
	})
}

// dropTables runs DROP TABLE. The stored rows stay, unreachable.
func (d *Tables) dropTables(s *pgquery.DropStmt) error {
	for _, n := range s.Objects {
		items := n.GetList().GetItems()
		name := items[len(items)-1].GetString_().GetSval()
		if d.schema.Tables[name] == nil && !s.MissingOk {
			return sqlstate.New(sqlstate.UndefinedTable, "table %q does not exist", name)
		}
		d.setTable(name, nil)
		delete(d.decoded, name)
	}
	return nil
}

// runTransactionStatement runs BEGIN, which saves the rows, or ROLLBACK, which restores them. It refuses other
// statements.
func (d *Tables) runTransactionStatement(s *pgquery.TransactionStmt) error {
	switch s.Kind {
	case pgquery.TransactionStmtKind_TRANS_STMT_BEGIN:
		d.savepoint = maps.Clone(d.rows)
	case pgquery.TransactionStmtKind_TRANS_STMT_ROLLBACK:
		d.rows, d.savepoint, d.keys = d.savepoint, nil, nil
		clear(d.decoded)
	default:
		return sqlstate.New(sqlstate.FeatureNotSupported, "transactions can only be rolled back")
	}
	return nil
}

// applyChange applies the rows of an INSERT, UPDATE or DELETE, and returns those of RETURNING. Like a session, it removes
// all old rows before it stores new ones. After an error the table is unchanged. A row that occurs twice in an UPDATE or
// DELETE changes once.
func (d *Tables) applyChange(c *binder.Change, rows [][]value.Value) (out [][]value.Value, err error) {
	before := maps.Clone(d.rows)
	defer func() {
		if err != nil {
			d.rows = before
		}
		d.keys = nil
		delete(d.decoded, c.Table.Name)
	}()
	t, n := c.Table, len(c.Table.Columns)
	if c.Old {
		seen := map[string]bool{}
		rows = slices.DeleteFunc(rows, func(row []value.Value) bool {
			key := t.RowKey(row[:n])
			again := seen[key]
			seen[key] = true
			return again
		})
		for _, row := range rows {
			for _, e := range t.Entries(row[:n]) {
				delete(d.rows, e.Key)
			}
		}
	}
	for _, row := range rows {
		next := row
		if c.Old {
			next = row[n:]
		}
		if c.New {
			if err := d.putRow(t, next[:n], !c.Old); err != nil {
				return nil, err
			}
		}
		if c.Returns {
			out = append(out, row[len(row)-c.Returned:])
		}
	}
	return out, nil
}

// putRow stores a row and its index entries, or returns the error of a violated NOT NULL or unique constraint. fresh says
// that the row is not the result of an UPDATE: it then gets a new number in its hidden key, if it has one.
func (d *Tables) putRow(t *catalog.Table, values []value.Value, fresh bool) error {
	for j, c := range t.Columns {
		if c.Hidden && fresh {
			d.lastRowID++
			values[j] = value.NewInt(value.Int8, d.lastRowID)
		}
		if c.NotNull && values[j].IsNull() {
			return sqlstate.New(sqlstate.NotNullViolation, "null value in column %q of relation %q violates not-null constraint", c.Name, t.Name)
		}
	}
	for _, e := range t.Entries(values) {
		if _, there := d.rows[e.Key]; there && e.Unique {
			return sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", e.Name)
		}
		d.rows[strings.Clone(e.Key)] = e.Value
	}
	return nil
}
