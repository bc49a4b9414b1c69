package query

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"io"
	"math"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// DB returns the engine's first database for package database/sql. Each connection is a Session.
func (e *Engine) DB() *sql.DB { return e.OpenDB("") }

// OpenDB is DB for the database with a name. An empty name means the first one.
func (e *Engine) OpenDB(name string) *sql.DB { return sql.OpenDB(connector{e, name}) }

type connector struct {
	e    *Engine
	name string
}

// Connect opens a session on the connector's database, or the engine's default session if it names none.
func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	if c.name == "" {
		return &conn{s: c.e.Session()}, nil
	}
	s := new(conn)
	var err error
	s.s, err = c.e.Connect(ctx, Client{Database: c.name}, nil, func() { s.ended.Store(true) })
	return s, err
}

func (c connector) Driver() driver.Driver { return c }

// Open implements driver.Driver. The name is that of a database.
func (c connector) Open(name string) (driver.Conn, error) {
	return connector{c.e, name}.Connect(context.Background())
}

// A conn is a session as a driver.Conn.
type conn struct {
	s     *Session
	ended atomic.Bool // the database was dropped
}

// IsValid implements driver.Validator. It reports false once the session's database was dropped.
func (c *conn) IsValid() bool { return !c.ended.Load() }

func (c *conn) Close() error {
	c.s.Close(context.Background())
	return nil
}

func (c *conn) Begin() (driver.Tx, error) { return c.BeginTx(context.Background(), driver.TxOptions{}) }

// BeginTx runs BEGIN with the options. Snapshot becomes repeatable read, and levels below that become read committed. A
// level above serializable is an error.
func (c *conn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	text := "begin"
	switch level := sql.IsolationLevel(o.Isolation); level {
	case sql.LevelDefault:
	case sql.LevelSnapshot, sql.LevelRepeatableRead:
		text += " isolation level repeatable read"
	case sql.LevelReadUncommitted, sql.LevelReadCommitted, sql.LevelWriteCommitted:
		text += " isolation level read committed"
	case sql.LevelSerializable:
		text += " isolation level serializable"
	default:
		return nil, fmt.Errorf("query: isolation level %v, expected read committed, snapshot or serializable", level)
	}
	if o.ReadOnly {
		text += " read only"
	}
	if _, err := c.s.Run(ctx, text); err != nil {
		return nil, err
	}
	return transaction{ctx, c.s}, nil
}

// A transaction is a session's transaction block as a driver.Tx.
type transaction struct {
	ctx context.Context //nolint:containedctx // database/sql gives Commit none
	s   *Session
}

// Commit commits the transaction. If a statement in it has failed, the transaction is rolled back, and Commit returns an error.
func (t transaction) Commit() error {
	r, err := t.s.Run(t.ctx, "commit")
	if err == nil && r.Command != "COMMIT" {
		return sqlstate.New(sqlstate.FailedTransaction, "a statement failed, and the transaction was rolled back")
	}
	return err
}

func (t transaction) Rollback() error {
	_, err := t.s.Run(context.WithoutCancel(t.ctx), "rollback")
	return err
}

// Prepare only checks the syntax of a statement, and keeps its query string.
func (c *conn) Prepare(text string) (driver.Stmt, error) {
	bare, _, err := parse.CutShardClause(text)
	if err == nil {
		_, err = parse.Parse(bare)
	}
	if err != nil {
		return nil, err
	}
	return prepared{c, text}, nil
}

// A prepared statement only keeps its query string: it is parsed when it runs.
type prepared struct {
	c    *conn
	text string
}

func (p prepared) Close() error  { return nil }
func (p prepared) NumInput() int { return -1 }

// Exec and Query run nothing and return driver.ErrSkip: database/sql calls ExecContext and QueryContext instead.
func (p prepared) Exec([]driver.Value) (driver.Result, error) { return nil, driver.ErrSkip }
func (p prepared) Query([]driver.Value) (driver.Rows, error)  { return nil, driver.ErrSkip }

func (p prepared) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return p.c.ExecContext(ctx, p.text, args)
}

func (p prepared) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return p.c.QueryContext(ctx, p.text, args)
}

func (c *conn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	r, err := c.run(ctx, text, args)
	if err != nil {
		return nil, err
	}
	return driver.RowsAffected(r.Changed), nil
}

// QueryContext runs a statement, and reads all of its rows into memory before it returns.
func (c *conn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	r, err := c.run(ctx, text, args)
	if err == nil {
		err = r.ReadAll() // other statements may run while the rows are open
	}
	if err != nil {
		return nil, err
	}
	return &resultRows{r: r}, nil
}

// run converts the positional arguments of database/sql to values, and runs a statement in the session.
func (c *conn) run(ctx context.Context, text string, args []driver.NamedValue) (*Result, error) {
	values := make([]value.Value, len(args))
	for i, a := range args {
		if a.Name != "" {
			return nil, fmt.Errorf("query: parameter %q has a name, expected $1, $2 and so on", a.Name)
		}
		switch v := a.Value.(type) {
		case nil:
		case int64:
			values[i] = value.NewInt(value.Int8, v)
		case float64:
			values[i] = value.NewFloat(v)
		case bool:
			values[i] = value.NewBool(v)
		case string:
			values[i] = value.NewText(v)
		case []byte:
			values[i] = value.NewBytes(string(v))
		case time.Time:
			values[i] = value.NewTimestamp(v.UnixMicro())
			if y := v.UTC().Year(); !time.UnixMicro(v.UnixMicro()).Equal(v.Truncate(time.Microsecond)) || value.Check(values[i]) != nil { // the first test detects an overflow of 64 bits
				return nil, sqlstate.New(sqlstate.DatetimeOutOfRange, "timestamp out of range: parameter $%d is of the year %d", i+1, y)
			}
		default:
			return nil, fmt.Errorf("query: parameter $%d is a %T", i+1, v)
		}
	}
	return c.s.Run(ctx, text, values...)
}

// ResetSession implements driver.SessionResetter: it rolls back and closes whatever is open.
func (c *conn) ResetSession(ctx context.Context) error {
	c.s.reset(ctx)
	return nil
}

// resultRows are the rows of a result as driver.Rows.
type resultRows struct {
	r    *Result
	next int
}

func (r *resultRows) Columns() []string {
	names := make([]string, len(r.r.Columns))
	for i, c := range r.r.Columns {
		names[i] = c.Name
	}
	return names
}

func (r *resultRows) Close() error {
	r.next = len(r.r.Rows)
	return nil
}

func (r *resultRows) Next(dest []driver.Value) error {
	if r.next == len(r.r.Rows) {
		return io.EOF
	}
	for i, v := range r.r.Rows[r.next] {
		dest[i] = toDriverValue(v)
	}
	r.next++
	return nil
}

// toDriverValue converts a value to a Go type. Numerics and intervals become strings, which keep all digits.
func toDriverValue(v value.Value) driver.Value {
	if v.Infinite() {
		return v.String()
	}
	switch v.Kind() {
	case value.Null:
		return nil
	case value.Bool:
		return v.Bool()
	case value.Int2, value.Int4, value.Int8:
		return v.Int()
	case value.Float4, value.Float8:
		return v.Float()
	case value.Bytea:
		return []byte(v.Text())
	case value.Date:
		return time.Unix(v.Int()*86_400, 0).UTC()
	case value.Timestamp, value.TimestampTZ:
		return time.UnixMicro(v.Int()).UTC()
	}
	return v.String()
}

func (r *resultRows) column(i int) plan.Output { return r.r.Columns[i] }

// ColumnTypeDatabaseTypeName implements driver.RowsColumnTypeDatabaseTypeName.
func (r *resultRows) ColumnTypeDatabaseTypeName(i int) string {
	if r.column(i).Type.Fixed {
		return "BPCHAR"
	}
	return [...]string{
		"UNKNOWN", "BOOL", "INT2", "INT4", "INT8", "NUMERIC", "FLOAT8", "TEXT", "BYTEA", "DATE", "TIMESTAMP", "INTERVAL", "TIMESTAMPTZ", "UUID",
		"FLOAT4", "TIME", "JSON", "JSONB", "ARRAY", "INET", "CIDR", "ENUM", "BIT", "VARBIT", "TSVECTOR", "TSQUERY", "RECORD", "BPCHAR",
	}[r.column(i).Type.Kind]
}

// ColumnTypeScanType implements driver.RowsColumnTypeScanType.
func (r *resultRows) ColumnTypeScanType(i int) reflect.Type {
	switch r.column(i).Type.Kind {
	case value.Bool:
		return reflect.TypeFor[bool]()
	case value.Int2, value.Int4, value.Int8:
		return reflect.TypeFor[int64]()
	case value.Float4, value.Float8:
		return reflect.TypeFor[float64]()
	case value.Bytea:
		return reflect.TypeFor[[]byte]()
	case value.Date, value.Timestamp, value.TimestampTZ:
		return reflect.TypeFor[time.Time]()
	}
	return reflect.TypeFor[string]()
}

// ColumnTypeLength implements driver.RowsColumnTypeLength.
func (r *resultRows) ColumnTypeLength(i int) (int64, bool) {
	switch t := r.column(i).Type; {
	case (t.Kind == value.Text || t.Kind == value.Char) && t.Size > 0:
		return int64(t.Size), true
	case t.Kind == value.Text, t.Kind == value.Char, t.Kind == value.Bytea:
		return math.MaxInt64, true
	}
	return 0, false
}

// ColumnTypePrecisionScale implements driver.RowsColumnTypePrecisionScale.
func (r *resultRows) ColumnTypePrecisionScale(i int) (precision, scale int64, ok bool) {
	t := r.column(i).Type
	return int64(t.Size), int64(t.Scale), t.Kind == value.Numeric && t.Size > 0
}
