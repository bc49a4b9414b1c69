package sqltest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Rows returns the rows of a result as text.
func Rows(r *query.Result) []string {
	out := make([]string, len(r.Rows))
	for i, row := range r.Rows {
		fields := make([]string, len(row))
		for j, v := range row {
			fields[j] = v.String()
		}
		out[i] = strings.Join(fields, "|")
	}
	return out
}

// A Step is a statement and its expected result: rows, or the code of an error after a "!". Nil accepts any rows. As an alias it
// needs no field names in its literals.
type Step = struct {
	SQL  string
	Want []string
}

// Play runs steps, and requires their results.
func Play(t *testing.T, s *query.Session, steps []Step) {
	t.Helper()
	for _, st := range steps {
		r, err := s.Run(t.Context(), st.SQL)
		if len(st.Want) == 1 && strings.HasPrefix(st.Want[0], "!") {
			require.Error(t, err, st.SQL)
			require.Equal(t, st.Want[0][1:], string(sqlstate.Of(err)), "%s: %v", st.SQL, err)
			continue
		}
		require.NoError(t, err, st.SQL)
		if st.Want != nil {
			require.Equal(t, st.Want, Rows(r), st.SQL)
		}
	}
}

// PlayAlone is Play on a new cluster of one node, in virtual time.
func PlayAlone(t *testing.T, steps []Step) {
	virtualtime.Test(t, func(t *testing.T) {
		s := Boot(t, 1, 2).Engines[0].Session()
		defer s.Close(t.Context())
		Play(t, s, steps)
	})
}

// Run runs a statement that must not fail.
func Run(t *testing.T, s *query.Session, sql string) *query.Result {
	t.Helper()
	r, err := s.Run(t.Context(), sql)
	require.NoError(t, err, sql)
	return r
}

// RunEach runs statements that must not fail.
func RunEach(t *testing.T, s *query.Session, statements ...string) {
	t.Helper()
	for _, sql := range statements {
		Run(t, s, sql)
	}
}

// RunBlock runs a block. After an error it rolls back.
func RunBlock(ctx context.Context, s *query.Session, statements ...string) error {
	for _, sql := range append(append([]string{"begin isolation level read committed"}, statements...), "commit") {
		if _, err := s.Run(ctx, sql); err != nil {
			_, _ = s.Run(ctx, "rollback")
			return fmt.Errorf("%s: %w", sql, err)
		}
	}
	return nil
}

// FirstColumn returns the first column of a result.
func FirstColumn(t *testing.T, s *query.Session, sql string) string {
	t.Helper()
	r, err := s.Run(t.Context(), sql)
	require.NoError(t, err, sql)
	lines := make([]string, len(r.Rows))
	for i, row := range r.Rows {
		lines[i] = row[0].String()
	}
	return strings.Join(lines, "\n")
}

// Numbers returns the rows of a VALUES list, from 0 to n-1.
func Numbers(n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf("(%d)", i)
	}
	return strings.Join(list, ", ")
}

// Later runs a statement in the background.
func Later(t *testing.T, s *query.Session, sql string) <-chan []string {
	done := make(chan []string, 1)
	go func() {
		r, err := s.Run(t.Context(), sql)
		if err != nil {
			done <- []string{"!" + string(sqlstate.Of(err))}
			return
		}
		done <- Rows(r)
	}()
	return done
}

// RequireWaits gives a background statement far more virtual time than it needs, and requires that it still waits.
func RequireWaits(t *testing.T, done <-chan []string) {
	t.Helper()
	select {
	case result := <-done:
		require.Fail(t, "the statement has not waited", "it returned %q", result)
	case <-time.After(200 * time.Millisecond):
	}
}

// RunAfterCommit requires that a statement waits for the open transaction of holder, commits that, and returns the statement's result.
func RunAfterCommit(t *testing.T, holder, s *query.Session, sql string) []string {
	t.Helper()
	done := Later(t, s, sql)
	RequireWaits(t, done)
	Run(t, holder, "commit")
	return <-done
}
