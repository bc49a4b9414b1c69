package dbcopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
)

// A postgresCopy is a copy on a scratch PostgreSQL, or on the user's disposable one.
type postgresCopy struct {
	source *Source
	server *pgconn.Config // to another database than the copy, as its administrator
	// name is that of the copy, and nameSQL the same in quotes. params are the settings that the user's sessions send.
	name, nameSQL string
	params        map[string]string
	role, roleSQL string // of the user's sessions
	note          func(format string, args ...any)

	scratch *testbed.Postgres // nil on a disposable server
	// adornments give the copy the owner, the grants and the settings of the source, which a template does not pass on. The last one
	// opens it.
	adornments []string
	ceilings   map[string]ceiling
	lowered    map[string]bool // the names and values that have a note

	claim     *pgconn.PgConn   // of a disposable server; nil for a scratch one
	originals originalSettings // likewise
}

func (p *postgresCopy) open(ctx context.Context, o Options) (Copy, error) {
	if err := p.chooseRole(ctx, o); err != nil {
		return nil, err
	}
	switch {
	case len(o.Clones) > 0:
		return p.openClones(ctx, o.Clones)
	case o.IsDisposable:
		return p, p.copyOnServer(ctx)
	}
	return p, p.copyToScratch(ctx, o)
}

// Tracer sets auto_explain up for the user's role on a scratch server, just while the session connects.
func (p *postgresCopy) Tracer(ctx context.Context, config *pgconn.Config, timeout time.Duration) (*trace.Tracer, error) {
	if p.scratch == nil {
		return trace.Open(ctx, config, timeout)
	}
	set, reset := []string{"load 'auto_explain'"}, []string{"load 'auto_explain'"}
	for _, s := range trace.AutoExplain {
		role := fmt.Sprintf("alter role %s in database %s", p.roleSQL, p.nameSQL)
		set, reset = append(set, fmt.Sprintf("%s set %s = %s", role, s[0], sqlrows.Literal(s[1]))), append(reset, role+" reset "+s[0])
	}
	if Execute(ctx, p.server, set...) != nil { // some systems have the module in another package
		return trace.Open(ctx, config, timeout)
	}
	t, err := trace.Open(ctx, config, timeout)
	if wrong := Execute(ctx, p.server, reset...); err == nil && wrong != nil {
		t.Close(ctx)
		return nil, wrong
	}
	return t, err
}

// copyOnServer copies the database on a disposable server. It first undoes what a killed run has left, and then reads the settings again.
func (p *postgresCopy) copyOnServer(ctx context.Context) (err error) {
	s := p.source
	if err := sqladdress.With(ctx, s.Config, func(conn *pgconn.PgConn) error { return s.checkTemplate(ctx, conn) }); err != nil {
		return err
	}
	if p.claim, err = s.claim(ctx); err != nil {
		return err
	}
	p.server, p.originals, p.name, p.nameSQL = s.Config, originalSettings{}, workDatabase, workDatabase
	if err := removeTraces(ctx, p.server); err != nil {
		return err
	}
	if err := sqladdress.With(ctx, s.Config, func(conn *pgconn.PgConn) error { return s.inspect(ctx, conn) }); err != nil {
		return err
	}
	if p.adornments, err = s.readAccess(ctx, p.claim); err != nil {
		return err
	}
	// No other session may be in the template.
	if err := copyMark.Create(ctx, p.claim, sqlmark.Database(workDatabase), createClosed(workDatabase, s.DatabaseSQL)); err != nil {
		return err
	}
	if err := Execute(ctx, p.server, p.adornments...); err != nil {
		return err
	}
	return p.isolate(ctx)
}

// AnalyzeNewTables vacuums and analyzes the tables of a copy that the source lacks, such as those of a standard workload.
func (s *Source) AnalyzeNewTables(ctx context.Context, c Copy) error {
	return sqladdress.With(ctx, c.Admin(), func(conn *pgconn.PgConn) error {
		tables, err := sqlrows.Column(ctx, conn, relationsQuery+" and c.relkind in ('r', 'p')")
		var statements []string
		for _, t := range slices.DeleteFunc(tables, func(t string) bool { return slices.Contains(s.tables, t) }) {
			statements = append(statements, "vacuum analyze "+t)
		}
		return errors.Join(err, Execute(ctx, c.Admin(), statements...))
	})
}

func (p *postgresCopy) Save(ctx context.Context) error { return p.clone(ctx, baseDatabase, p.nameSQL) }

func (p *postgresCopy) Restore(ctx context.Context) error {
	return p.clone(ctx, p.nameSQL, baseDatabase, p.adornments...)
}

// clone replaces a database by a closed copy of another. The checkpoint keeps the writes of that out of the next runs.
func (p *postgresCopy) clone(ctx context.Context, to, from string, then ...string) error {
	if p.scratch != nil {
		then = append([]string{dropOnScratch(to), createClosed(to, from)}, then...)
	} else if err := replaceCopy(ctx, p.server, to, createClosed(to, from)); err != nil {
		return err
	}
	if err := Execute(ctx, p.server, then...); err != nil {
		return err
	}
	_ = Execute(ctx, p.server, "checkpoint") // not every role may
	return nil
}

// reloadTime lets the server's processes read their configuration.
const reloadTime = 100 * time.Millisecond

func (p *postgresCopy) Configure(ctx context.Context, values map[string]string, restarts bool) error {
	if err := sqladdress.With(ctx, p.server, func(conn *pgconn.PgConn) error {
		if err := conn.Exec(ctx, withoutLimits).Close(); err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if p.claim != nil {
				if err := p.originals.keep(ctx, p.claim, name); err != nil {
					return err
				}
			}
			if err := p.alterWithin(ctx, conn, name, values[name]); err != nil {
				return err
			}
		}
		return conn.Exec(ctx, "select pg_reload_conf()").Close()
	}); err != nil {
		return err
	}
	if restarts {
		return p.scratch.Restart(ctx)
	}
	pace.Sleep(ctx, reloadTime)
	return nil
}

// alterSystem returns the SQL that sets a value, or resets the setting if that is "".
func alterSystem(name, value string) string {
	switch {
	case value == "":
		return "alter system reset " + name
	case name == "search_path": // its names have their quotes
		return "alter system set " + name + " = " + value
	}
	return "alter system set " + name + " = " + sqlrows.Literal(value)
}

func (p *postgresCopy) Twin(ctx context.Context) (_ Copy, err error) {
	twin := *p
	if twin.scratch, err = p.scratch.Clone(ctx); err != nil {
		return nil, err
	}
	if twin.server, err = scratchConfig(twin.scratch, administrator); err != nil {
		return nil, errors.Join(err, twin.scratch.Close())
	}
	return &twin, nil
}

func (p *postgresCopy) Close(ctx context.Context) error {
	switch {
	case p.scratch != nil:
		return p.scratch.Close()
	case p.claim != nil:
		defer p.claim.Close(ctx)
		return removeTraces(ctx, p.server)
	}
	return nil
}
