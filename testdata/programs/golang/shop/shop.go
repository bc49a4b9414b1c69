// Package shop uses the tables that the migrations of the programs beside it make.
package shop

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// URL is the address of the database, which .ci/sql/programs sets.
var URL = os.Getenv("DATABASE_URL")

//go:embed migrations
var files embed.FS

// Migrations has two migrations, by the names that golang-migrate and bun share.
func Migrations() fs.FS {
	sub, err := fs.Sub(files, "migrations")
	Must("read migrations", err)
	return sub
}

// Must ends the program if a step has failed.
func Must(step string, err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", step, err)
		os.Exit(1)
	}
}

// Equal ends the program if a value differs from the one that PostgreSQL gives.
func Equal(step string, got, want any) {
	if got != want {
		Must(step, fmt.Errorf("%v: expected %v", got, want))
	}
}

// MustViolate ends the program unless err is the violation of a constraint.
func MustViolate(constraint string, err error) {
	var e *pgconn.PgError
	if !errors.As(err, &e) || e.ConstraintName != constraint {
		Must("violation of "+constraint, fmt.Errorf("unexpected result: %v", err))
	}
}

// Use inserts, joins, updates and deletes rows, and violates the constraints of the tables.
func Use() {
	ctx := context.Background()
	c, err := pgx.Connect(ctx, URL)
	Must("connect", err)
	defer c.Close(ctx)
	exec := func(sql string, args ...any) {
		_, err := c.Exec(ctx, sql, args...)
		Must(sql, err)
	}
	fail := func(constraint, sql string) {
		_, err := c.Exec(ctx, sql)
		MustViolate(constraint, err)
	}
	var author int
	Must("insert", c.QueryRow(ctx, "insert into authors (name) values ($1) returning id", "Le Guin").Scan(&author))
	exec("insert into books (author_id, title, price) values ($1, 'The Dispossessed', 9.99), ($1, 'Rocannon''s World', 5)", author)
	exec("update books set price = price + 1 where title like 'The %'")
	var titles string
	Must("join", c.QueryRow(ctx, `select a.name || ': ' || string_agg(b.title || ' ' || b.price, ', ' order by b.title)
		from authors a join books b on b.author_id = a.id group by a.name`).Scan(&titles))
	Equal("join", titles, "Le Guin: Rocannon's World 5.00, The Dispossessed 10.99")
	fail("books_price_check", "update books set price = -1")
	fail("authors_name_key", "insert into authors (name) values ('Le Guin')")
	fail("books_author_id_fkey", "insert into books (author_id, title) values (77, 'Nothing')")
	exec("delete from authors where id = $1", author)
	var left int
	Must("count", c.QueryRow(ctx, "select count(*) from books").Scan(&left))
	Equal("books of a deleted author", left, 0)
}

// HasColumn reports whether the table books has a column.
func HasColumn(name string) (has bool) {
	ctx := context.Background()
	c, err := pgx.Connect(ctx, URL)
	Must("connect", err)
	defer c.Close(ctx)
	Must("information_schema", c.QueryRow(ctx, `select exists (select from information_schema.columns
		where table_schema = 'public' and table_name = 'books' and column_name = $1)`, name).Scan(&has))
	return has
}

// Done prints what has worked, after the version of a module.
func Done(module, worked string) {
	version := "?"
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, d := range info.Deps {
			if d.Path == module {
				version = strings.TrimPrefix(d.Version, "v")
			}
		}
	}
	fmt.Printf("%s: %s\n", version, worked)
}
