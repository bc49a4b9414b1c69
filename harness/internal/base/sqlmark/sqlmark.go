package sqlmark

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// A Mark is the command that makes an object, such as "phantom probe".
type Mark string

// Line returns the mark as a comment has it.
func (m Mark) Line() string { return "made by " + string(m) }

// An Object is a table or a database.
type Object struct{ kind, name, commentQuery, dropOptions string }

// Table returns the table with a name in SQL.
func Table(name string) Object {
	return Object{"table", name, "select obj_description(" + sqlrows.Literal(name) + "::regclass, 'pg_class')", ""}
}

// Database returns the database with a name that needs no quotes. Dropping it ends its sessions.
func Database(name string) Object {
	return Object{"database", name, "select shobj_description(oid, 'pg_database') from pg_database where datname = " + sqlrows.Literal(name), " with (force)"}
}

// comment returns the comment on an object, and whether that exists.
func (o Object) comment(ctx context.Context, conn *pgconn.PgConn) (text string, exists bool, err error) {
	results, err := conn.Exec(ctx, o.commentQuery).ReadAll()
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && (e.Code == "42P01" || e.Code == "3F000") { // undefined_table, invalid_schema_name
		return "", false, nil
	}
	if err != nil || len(results) == 0 || len(results[0].Rows) == 0 {
		return "", false, err
	}
	return string(results[0].Rows[0][0]), true, nil
}

func (m Mark) isIn(comment string) bool {
	return slices.Contains(strings.Split(comment, "\n"), m.Line())
}

// ErrForeign reports an object that lacks the mark.
var ErrForeign = errors.New("if it is not yours, drop it by hand")

// Check reports whether an object exists. It returns ErrForeign if that lacks the mark.
func (m Mark) Check(ctx context.Context, conn *pgconn.PgConn, o Object) (exists bool, err error) {
	comment, exists, err := o.comment(ctx, conn)
	if exists && !m.isIn(comment) {
		err = fmt.Errorf("%s %s already exists, and stays as it is, because its comment does not say %q: %w", o.kind, o.name, m.Line(), ErrForeign)
	}
	return exists, err
}

// Set adds the mark to the comment on an object that the caller has made. It reports whether the object exists.
func (m Mark) Set(ctx context.Context, conn *pgconn.PgConn, o Object) (exists bool, err error) {
	comment, exists, err := o.comment(ctx, conn)
	if !exists || m.isIn(comment) {
		return exists, err
	}
	comment = strings.TrimPrefix(comment+"\n"+m.Line(), "\n")
	return true, conn.Exec(ctx, "comment on "+o.kind+" "+o.name+" is "+sqlrows.Literal(comment)).Close()
}

// Create runs a statement that creates an object or fails, and marks the object. An interrupt does not come between the two.
func (m Mark) Create(ctx context.Context, conn *pgconn.PgConn, o Object, sql string) error {
	ctx, cancel := WithGrace(ctx)
	defer cancel()
	if err := conn.Exec(ctx, sql).Close(); err != nil {
		return err
	}
	_, err := m.Set(ctx, conn, o)
	return err
}

// Drop drops an object if it exists. It returns ErrForeign instead if that lacks the mark.
func (m Mark) Drop(ctx context.Context, conn *pgconn.PgConn, o Object) error {
	if exists, err := m.Check(ctx, conn, o); !exists || err != nil {
		return err
	}
	return conn.Exec(ctx, "drop "+o.kind+" "+o.name+o.dropOptions).Close()
}

// WithGrace returns a context that ends a little later than ctx, so that what an interrupted statement has made still gets its mark.
func WithGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	const grace = 2 * time.Second
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}
