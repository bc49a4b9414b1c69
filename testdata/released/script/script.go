package script

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Run runs a script, and returns each statement followed by its rows. A statement with the prefix "fails: " must fail,
// and has its SQLSTATE in place of rows. An error of any other statement ends the script.
func Run(ctx context.Context, e *query.Engine, file string) (string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	s := &session{engine: e}
	defer s.close()
	if err := s.open(ctx, ""); err != nil {
		return "", err
	}
	var out strings.Builder
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\n\t", " ")) {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "--") {
			continue
		}
		fmt.Fprintln(&out, line)
		if name, ok := strings.CutPrefix(line, `\c `); ok {
			if err := s.open(ctx, name); err != nil {
				return "", fmt.Errorf("%s: %s: %w", file, line, err)
			}
			continue
		}
		statement, fails := strings.CutPrefix(line, "fails: ")
		err := s.printRows(ctx, &out, statement)
		var refusal *sqlstate.Error
		switch {
		case fails && errors.As(err, &refusal):
			fmt.Fprintln(&out, refusal.Code)
		case err != nil:
			return "", fmt.Errorf("%s: %s: %w", file, statement, err)
		case fails:
			return "", fmt.Errorf("%s: %s: expected an error", file, statement)
		}
	}
	return out.String(), nil
}

// A session is one connection. A pool would roll back a transaction between its statements.
type session struct {
	engine *query.Engine
	db     *sql.DB
	conn   *sql.Conn
}

// open replaces the connection by one to a database; "" is the first one.
func (s *session) open(ctx context.Context, database string) (err error) {
	s.close()
	if database == "" {
		s.db = s.engine.DB()
	} else {
		s.db = any(s.engine).(interface{ OpenDB(string) *sql.DB }).OpenDB(database) // 0.1.0 lacks the method
	}
	s.conn, err = s.db.Conn(ctx)
	return err
}

func (s *session) close() {
	if s.conn != nil {
		_ = s.conn.Close()
	}
	if s.db != nil {
		_ = s.db.Close()
	}
}

func (s *session) printRows(ctx context.Context, out *strings.Builder, statement string) error {
	rows, err := s.conn.QueryContext(ctx, statement)
	if err != nil {
		return err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return err
	}
	values, to := make([]any, len(columns)), make([]any, len(columns))
	for i := range values {
		to[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(to...); err != nil {
			return err
		}
		fmt.Fprintf(out, "%v\n", values)
	}
	return rows.Err()
}
