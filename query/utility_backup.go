package query

import (
	"context"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/statement/consistency"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// backupProcedure is the procedure that phantom backup and phantom restore call, with a command and its message: CALL
// phantom_backup('begin', '...'). It returns the answer in one row.
const backupProcedure = "phantom_backup"

// backupParams and backupColumns are its parameters and its result.
var (
	backupParams  = []value.Type{{Kind: value.Text}, {Kind: value.Bytea}}
	backupColumns = []plan.Output{{Name: "answer", Type: value.Type{Kind: value.Bytea}}}
)

// isBackup reports whether a statement calls backupProcedure with two parameters.
func isBackup(n *pgquery.Node) bool {
	c := n.GetCallStmt().GetFunccall()
	return c != nil && len(c.Funcname) == 1 && c.Funcname[0].GetString_().GetSval() == backupProcedure &&
		len(c.Args) == 2 && c.Args[0].GetParamRef().GetNumber() == 1 && c.Args[1].GetParamRef().GetNumber() == 2
}

// backup runs a call of backupProcedure. The call needs a superuser, and fails in a transaction
// block.
func (st *statement) backup(ctx context.Context) (*Result, error) {
	s := st.session
	switch {
	case len(st.args) < 2:
		return nil, errNoParameter(2)
	case s.block.tx != nil:
		return nil, sqlstate.New(sqlstate.ActiveTransaction, "%s cannot run inside a transaction block", backupProcedure)
	}
	if err := s.requireSuperuser(ctx, "back up, restore or verify"); err != nil {
		return nil, err
	}
	b, err := s.engine.runBackupCommand(ctx, s.db, st.args[0].Text(), []byte(st.args[1].Text()))
	if err != nil {
		return nil, err
	}
	return &Result{Command: "CALL", Columns: backupColumns, Rows: [][]value.Value{{value.NewBytes(string(b))}}}, nil
}

// Backup runs one command of the backup and restore protocol on the first database, and returns its answer. With
// it, package backup can use an Engine directly, inside the process of a node.
func (e *Engine) Backup(ctx context.Context, command string, message []byte) ([]byte, error) {
	return e.runBackupCommand(ctx, e.first, command, message)
}

func (e *Engine) runBackupCommand(ctx context.Context, d *database, command string, message []byte) ([]byte, error) {
	if command != consistency.Command {
		return d.archive.Do(ctx, command, message)
	}
	return archive.ServeCommand(message, func(at *consistency.Position, _ []byte) (*consistency.Result, []byte, error) {
		r, err := e.checker.Step(ctx, *at)
		return r, nil, d.AsSQL(err)
	})
}

// validateForeignKeys is a catalogcache.KeyValidator. A new session gives it the time zone.
func (e *Engine) validateForeignKeys(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table) error {
	s := e.Session()
	defer s.Close(ctx)
	f := &foreignKeys{session: s, tx: tx, schema: schema, plannedAt: tx.At(), immediate: true, validates: true}
	t = t.Copy()
	t.Indexes = nil // no exclusion constraint is new
	var columns []int
	for _, k := range t.ForeignKeys {
		columns = append(columns, k.Columns...)
	}
	err := rowwriter.ScanColumns(ctx, e.runner, tx, t, columns, 0, t.Group.Buckets, func(rows [][]value.Value) (err error) {
		for i := 0; err == nil && i < len(rows); i++ {
			err = f.AddRow(ctx, t, nil, rows[i])
		}
		return err
	})
	if err != nil {
		return err
	}
	return f.Finish(ctx)
}

// OnBackup makes the engine call done when one of its clients has completed a backup of the whole cluster, with the time of the snapshot.
// It replaces an earlier function.
func (e *Engine) OnBackup(done func(time.Time)) { e.onBackup.Store(&done) }

func (e *Engine) noteBackup(at time.Time) {
	if done := e.onBackup.Load(); done != nil {
		(*done)(at)
	}
}
