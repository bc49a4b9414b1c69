package migration

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A Migration changes a database.
type Migration interface {
	// Apply runs it on a copy, each statement through an observer. If the migration itself fails, the error has a *StepError.
	// All its sessions have ended when it returns.
	Apply(ctx context.Context, copied *pgconn.Config, observe Observer) error
}

// An Observer runs a statement of a migration by calling run, which returns the server's error. Before and after that it may use the
// session. It may put an idle session into a transaction, which it must end, and call run again if the statement needs its own. Its result
// counts as that of the statement. Sessions call it concurrently.
type Observer func(ctx context.Context, session *pgconn.PgConn, s Step, run func() error) error

// A Step is a statement of a migration. The same statement is an equal Step in each run.
type Step struct {
	pgbench.Part
	File string

	generates bool // the values of its result are statements, as after \gexec
}

// Key returns its place and text.
func (s Step) Key() statementtimes.Key {
	return statementtimes.Key{Script: s.File, Line: s.Line, Text: s.Text}
}

// Name returns its place, and its text without values if no file shows that.
func (s Step) Name() string {
	if s.File != commandFile {
		return s.Key().Place()
	}
	return s.Key().Place() + " (" + redact.SQL(s.Text) + ")"
}

// A StepError is the failure of a step. Step is zero if the migration has failed before its first one.
type StepError struct {
	Step Step
	Err  error
}

func (e *StepError) Error() string {
	if e.Step == (Step{}) {
		return e.Err.Error()
	}
	at, text := e.Step, []rune(e.Step.Text)
	if answer, ok := errors.AsType[*pgconn.PgError](e.Err); ok {
		at.Line += strings.Count(string(text[:min(max(int(answer.Position), 0), len(text))]), "\n")
	}
	return fmt.Sprintf("the migration fails at %s: %v", at.Name(), e.Err)
}

func (e *StepError) Unwrap() error { return e.Err }
