package tune

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/testbed"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// A postgresCopy is a copy on a scratch PostgreSQL, or on the user's disposable one.
type postgresCopy struct {
	tunedServer
	scratch   *testbed.Postgres // nil on a disposable server
	originals originalSettings  // nil on a scratch one
}

func (p *postgresCopy) open(ctx context.Context, s *source, o *options, r *report) (err error) {
	if o.isDisposable {
		err = p.copyOnServer(ctx, s)
	} else {
		err = p.copyToScratch(ctx, s, r)
	}
	if err != nil {
		return err
	}
	p.inheritSessionSettings(s)
	p.all = knobsOf(postgresSettings, s.settings, o.trials.Clients(), func(x setting) bool {
		return !o.isDisposable || x.context == "user" || s.isSuperuser && x.context != "postmaster"
	})
	return p.isolate(ctx, s, r)
}

// copyOnServer copies the database on a disposable server. It first undoes what a killed run has left, and then reads the settings again.
func (p *postgresCopy) copyOnServer(ctx context.Context, s *source) (err error) {
	if p.owner, err = claim(ctx, s.config); err != nil {
		return err
	}
	p.admin, p.originals = s.config, originalSettings{}
	if err := removeTraces(ctx, p.admin); err != nil {
		return err
	}
	now, err := inspectSource(ctx, s.address)
	if err != nil {
		return err
	}
	s.settings = now.settings
	return p.owner.Exec(ctx, fmt.Sprintf("create database %s template %s", workDatabase, s.databaseSQL)).Close() // no other session may be in it
}

// copiedSettingsQuery returns the settings of a server that affect its speed and are not defaults, except those that belong to its
// machine or would reach out from it.
const copiedSettingsQuery = `select name, current_setting(name) from pg_settings where source not in ('default', 'override', 'client', 'session')
	and (category ~ '^(Resource Usage|Query Tuning|Autovacuum|Vacuuming|Lock Management|Write-Ahead Log / (Settings|Checkpoints))' or name = 'max_connections')
	and name !~ '^(huge_page|max_stack_depth|wal_sync_method|fsync$)|shared_memory_type$'`

// copyToScratch starts a server with the settings and roles of the user's, and restores a dump there.
func (p *postgresCopy) copyToScratch(ctx context.Context, s *source, r *report) (err error) {
	var settings, roles, locale []sqlrows.Row
	if err := withConnection(ctx, s.config, func(conn *pgconn.PgConn) error {
		var errs [3]error
		settings, errs[0] = sqlrows.Query(ctx, conn, copiedSettingsQuery)
		roles, errs[1] = sqlrows.Query(ctx, conn, "select quote_ident(rolname), rolname = current_user from pg_roles where rolname !~ '^pg_' and rolname <> 'postgres'")
		locale, errs[2] = sqlrows.Query(ctx, conn, "select pg_encoding_to_char(encoding), datcollate, datctype from pg_database where datname = current_database()")
		return errors.Join(errs[:]...)
	}); err != nil {
		return err
	}
	if p.scratch, err = testbed.StartPostgres(ctx, "fsync="+s.settings["fsync"].value); errors.Is(err, postgres.ErrMissing) {
		return fmt.Errorf("%w: install PostgreSQL's server, or use --disposable", err)
	} else if err != nil {
		return err
	}
	if p.admin, err = pgconn.ParseConfig(p.scratch.Address() + " sslmode=disable options=''"); err != nil {
		return err
	}
	for _, role := range roles { // policies name them, and the load runs as the user's
		if err := execute(ctx, p.admin, "create role "+role[0]+map[string]string{"t": " login superuser"}[role[1]]); err != nil {
			return err
		}
		if role[1] == "t" {
			p.admin.User = s.config.User
		}
	}
	for _, x := range settings {
		if err := execute(ctx, p.admin, fmt.Sprintf("alter system set %s = %s", x[0], sqlrows.Literal(x[1]))); err != nil {
			r.note("The copy lacks the setting %s = %s: %v", x[0], x[1], err)
		}
	}
	if err := p.scratch.Restart(ctx); err != nil {
		return fmt.Errorf("starting a server with the same settings, which --disposable does not need: %w", err)
	}
	create := fmt.Sprintf("create database %s template template0 encoding %s", workDatabase, sqlrows.Literal(locale[0][0]))
	if execute(ctx, p.admin, fmt.Sprintf("%s lc_collate %s lc_ctype %s", create, sqlrows.Literal(locale[0][1]), sqlrows.Literal(locale[0][2]))) != nil {
		r.note("This machine lacks the locale %s, so the copy sorts strings by their bytes.", locale[0][1])
		if err := execute(ctx, p.admin, create); err != nil {
			return err
		}
	}
	return p.restoreDump(ctx, s)
}

// restoreDump pipes pg_dump into psql. The password is not an argument, which all users of the machine could read.
func (p *postgresCopy) restoreDump(ctx context.Context, s *source) error {
	bin, err := postgres.Find()
	if err != nil {
		return err
	}
	from, err := url.Parse(sqladdress.URL(s.address, s.config))
	if err != nil {
		return errors.New("pg_dump cannot read the address")
	}
	query := from.Query()
	for _, name := range append(slices.Collect(maps.Keys(s.config.RuntimeParams)), "password", "sslpassword") { // libpq refuses settings
		query.Del(name)
	}
	from.User, from.RawQuery = url.User(s.config.User), strings.ReplaceAll(query.Encode(), "+", "%20")
	dump := exec.CommandContext(ctx, filepath.Join(bin, "pg_dump"), "--no-password", "--no-owner", "--no-privileges", "--no-tablespaces", "--no-publications",
		"--no-subscriptions", "--no-security-labels", "--dbname", from.String())
	restore := exec.CommandContext(ctx, filepath.Join(bin, "psql"), "-X", "-q", "-v", "ON_ERROR_STOP=1", "-h", p.admin.Host, "-p", "5432", "-U", "postgres", "-d", workDatabase)
	var dumpErrors, restoreErrors bytes.Buffer
	dump.Env, dump.Stderr = append(os.Environ(), "PGPASSWORD="+s.config.Password), &dumpErrors
	restore.Env, restore.Stderr = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PG") }), &restoreErrors
	pipe, err := dump.StdoutPipe()
	if err != nil {
		return err
	}
	if err := dump.Start(); err != nil {
		return err
	}
	restore.Stdin = pipe
	if err := restore.Run(); err != nil {
		_ = dump.Process.Kill()
		_ = dump.Wait()
		return fmt.Errorf("psql: %w: %s", err, strings.TrimSpace(dumpErrors.String()+restoreErrors.String()))
	}
	if err := dump.Wait(); err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(dumpErrors.String()))
	}
	return nil
}

// isolate drops the foreign servers of the copy, through which the load would write to real data, and notes another major version.
func (p *postgresCopy) isolate(ctx context.Context, s *source, r *report) error {
	return withConnection(ctx, p.config(), func(conn *pgconn.PgConn) error {
		major := func(version string) string { return strings.Split(strings.TrimPrefix(version, "PostgreSQL "), ".")[0] }
		if own := major(conn.ParameterStatus("server_version")); own != major(s.version) {
			r.note("The copy ran on PostgreSQL %s, whose plans may differ.", own)
		}
		servers, err := sqlrows.Query(ctx, conn, "select quote_ident(srvname) from pg_foreign_server")
		for _, server := range servers {
			r.note("The copy lacks the foreign server %s and its tables.", server[0])
			if wrong := execute(ctx, p.config(), "drop server "+server[0]+" cascade"); wrong != nil {
				return fmt.Errorf("the load could write to real data through the foreign server %s: %w", server[0], wrong)
			}
		}
		return err
	})
}

func (p *postgresCopy) save(ctx context.Context) error {
	if err := execute(ctx, p.config(), "vacuum analyze"); err != nil {
		return err
	}
	return p.clone(ctx, baseDatabase, workDatabase)
}

func (p *postgresCopy) restore(ctx context.Context) error {
	return p.clone(ctx, workDatabase, baseDatabase)
}

// clone replaces a database by a copy of another. The checkpoint keeps the writes of that out of the next runs.
func (p *postgresCopy) clone(ctx context.Context, to, from string) error {
	if err := execute(ctx, p.admin, dropDatabase(to), fmt.Sprintf("create database %s template %s", to, from)); err != nil {
		return err
	}
	_ = execute(ctx, p.admin, "checkpoint") // not every role may
	return nil
}

// reloadTime lets the server's processes read their configuration.
const reloadTime = 100 * time.Millisecond

func (p *postgresCopy) set(ctx context.Context, values map[string]string) error {
	changed := p.update(values)
	if len(changed) == 0 {
		return nil
	}
	var statements []string
	for _, k := range changed {
		if p.owner != nil {
			if err := p.originals.keep(ctx, p.owner, k.Name); err != nil {
				return err
			}
		}
		statements = append(statements, k.statement("", cmp.Or(values[k.Name], k.Values[k.Current])))
	}
	if err := execute(ctx, p.admin, append(statements, "select pg_reload_conf()")...); err != nil {
		return err
	}
	if slices.ContainsFunc(changed, func(k knob) bool { return k.Scope == onRestart }) {
		return p.scratch.Restart(ctx)
	}
	pace.Sleep(ctx, reloadTime)
	return nil
}

func (p *postgresCopy) close(ctx context.Context) error {
	switch {
	case p.scratch != nil:
		return p.scratch.Close()
	case p.owner != nil:
		defer p.owner.Close(ctx)
		return removeTraces(ctx, p.admin)
	}
	return nil
}
