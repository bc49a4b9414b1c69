package query

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/analyze"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// analyze runs ANALYZE: it reads tables, and stores their statistics. It uses transactions of its own, also in a transaction block, so
// it does not see the changes of the block. It also runs VACUUM, which only checks its tables unless it has the option ANALYZE.
func (st *statement) analyze(ctx context.Context) (*Result, error) {
	s := st.node.GetVacuumStmt()
	command := "ANALYZE"
	if s.IsVacuumcmd { // old versions are removed automatically
		if command = "VACUUM"; st.session.block.tx != nil || st.session.batch == batchSeveral && st.session.running.acceptsCopy { // also among the statements of one query string
			return nil, sqlstate.New(sqlstate.ActiveTransaction, "VACUUM cannot run inside a transaction block")
		}
	}
	var tables []*catalog.Table
	analyzes := !s.IsVacuumcmd
	for _, n := range s.Options {
		switch d := n.GetDefElem(); d.Defname {
		case "analyze":
			if err := (syntax.Options{d.Defname: syntax.OptionText(d)}).SetBool(d.Defname, &analyzes); err != nil {
				return nil, err
			}
		case "verbose", "skip_locked", "full", "freeze", "disable_page_skipping", "index_cleanup", "process_toast", "truncate", "parallel":
		default:
			return nil, sqlstate.New(sqlstate.SyntaxError, "unrecognized %s option %q", command, d.Defname)
		}
	}
	err := st.session.engine.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		schema, err := st.session.db.SchemaFor(ctx, tx)
		if err == nil {
			tables, err = st.tablesToAnalyze(ctx, schema, s)
		}
		if err == nil {
			tables, err = st.filterOwnedTables(ctx, tables)
		}
		return err
	})
	if err == nil && analyzes {
		err = st.analyzeTables(ctx, tables)
	}
	return &Result{Command: command}, err
}

// tablesToAnalyze returns the tables that an ANALYZE names. It reads committed rows, so it leaves out those that the open transaction has
// created or rewritten: they get their statistics automatically after the commit.
func (st *statement) tablesToAnalyze(ctx context.Context, committed *catalog.Schema, v *pgquery.VacuumStmt) ([]*catalog.Table, error) {
	s := st.session
	if s.overlay.IsEmpty() {
		return analyze.Tables(s.underSearchPath(committed), v)
	}
	own, err := s.overlay.Over(committed)
	if err == nil {
		committed, err = s.overlay.WithTemporary(committed)
	}
	if err != nil {
		return nil, err
	}
	named, err := analyze.Tables(s.underSearchPath(own), v)
	return committed.TablesByName(func(t *catalog.Table) bool {
		return slices.ContainsFunc(named, func(o *catalog.Table) bool { return o.ID == t.ID })
	}), err
}

// analyzeTables collects the statistics of tables for ANALYZE.
func (st *statement) analyzeTables(ctx context.Context, tables []*catalog.Table) error {
	s := st.session
	seen := make([]monitor.Changes, len(tables))
	for i, t := range tables {
		seen[i] = s.db.counters.Use(t).Total
	}
	if err := analyze.Run(ctx, s.engine.runner, s.db.Database, tables); err != nil {
		return err
	}
	for i, t := range tables {
		s.db.counters.NoteAnalyzed(t, seen[i], false)
	}
	return nil
}

// filterOwnedTables returns the tables that the session may analyze, and warns of the others.
func (st *statement) filterOwnedTables(ctx context.Context, list []*catalog.Table) (owned []*catalog.Table, err error) {
	a, err := st.session.authority(ctx)
	if err != nil || a.Super {
		return list, err
	}
	for _, t := range list {
		if a.Owns(t.Access.OwnerID()) || a.Owns(a.DatabaseOwner) {
			owned = append(owned, t)
			continue
		}
		st.session.notice(sqlstate.New(sqlstate.Warning, "skipping %q --- only table or database owner can analyze it", t.Name))
	}
	return owned, nil
}
