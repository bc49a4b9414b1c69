package dbcopy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/outbound"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// administrator is the superuser of a scratch server. The name postgres stays free for the source's role, which on a managed server is none.
const administrator = "phantom_tune"

// A blueprint is what a dump lacks.
type blueprint struct {
	dumpPlan
	roles, settings, adornments []string
	sizeBytes                   int64
	// serverSettings have a name and a value.
	serverSettings []sqlrows.Row
	database       struct {
		Encoding, Datcollate, Datctype                       string
		Datlocprovider, Daticulocale, Datlocale, Daticurules string // each only in some versions
	}
}

const (
	rolesQuery = `select concat_ws(' ', 'create role', quote_ident(rolname), case when rolsuper then 'superuser' end, case when not rolinherit then 'noinherit' end,
		case when rolcreaterole then 'createrole' end, case when rolcreatedb then 'createdb' end, case when rolcanlogin then 'login' end,
		case when rolbypassrls then 'bypassrls' end) from pg_roles where rolname !~ '^pg_'`
	membersQuery = `select format('grant %s to %s', roleid::regrole, member::regrole) || case when to_jsonb(m) ? 'set_option'
		then format(' with admin %s, inherit %s, set %s', admin_option::text, to_jsonb(m) ->> 'inherit_option', to_jsonb(m) ->> 'set_option')
		when admin_option then ' with admin option' else '' end from pg_auth_members m where member::regrole::text !~ '^pg_'
		order by to_jsonb(m) ->> 'inherit_option', to_jsonb(m) ->> 'set_option'`
	// adornmentsQuery returns statements. The rows of pg_db_role_setting are copied as they are, because ALTER ROLE would quote lists again.
	adornmentsQuery = `with d as (select * from pg_database where datname = current_database())
		select format('alter database %I owner to %s', datname, datdba::regrole) from d
		union all select format('grant %s on database %I to %s', privilege_type, datname, case when grantee = 0 then 'public' else grantee::regrole::text end)
			from d, aclexplode(datacl)
		union all select format('insert into pg_db_role_setting select oid, %L::regrole, %L from pg_database where datname = %L', setrole::regrole, ` + keptSettings + `, datname)
			from d join pg_db_role_setting on setdatabase = d.oid`
	// roleSettingsQuery does the same for all databases, and adds the custom settings that $1 names.
	roleSettingsQuery = `select format('insert into pg_db_role_setting values (0, %L::regrole, %L)', setrole::regrole, array_agg(s))
		from (select 0 as setrole, name || '=' || current_setting(name) as s from unnest(string_to_array($1, ' ')) name where current_setting(name, true) is not null
		union all select setrole, unnest(` + keptSettings + `) from pg_db_role_setting where setdatabase = 0) x group by setrole`
	keptSettings = `array(select s from unnest(setconfig) s where s !~ '^(\w+_preload_libraries|\w+_tablespaces?)=')`

	// serverSettingsQuery returns those that affect speed, plans or results and are not defaults, except those that belong to the server's
	// machine or would reach out from it.
	serverSettingsQuery = `select name, current_setting(name) from pg_settings where source in ('configuration file', 'command line', 'environment variable')
		and (category ~ '^(Resource Usage|Query Tuning|Autovacuum|Vacuuming|Lock Management|Version and Platform|Write-Ahead Log / (Settings|Checkpoints)|Client Connection Defaults / (Statement|Locale))'
			or name in ('max_connections', 'max_wal_senders'))
		and name !~ '^(huge_page|max_stack_depth|wal_sync_method|fsync$|lc_messages|io_method|default_transaction_read_only)|shared_memory_type$|tablespace'`
	databaseQuery = `select to_jsonb(d) || jsonb_build_object('encoding', pg_encoding_to_char(encoding)) from pg_database d where datname = current_database()`
	// sizeQuery leaves out the tables in the lines of $1.
	sizeQuery = `select pg_database_size(current_database()) - coalesce(sum(pg_total_relation_size(c.oid)), 0) from` + userRelations +
		` and ` + qualifiedName + ` = any(string_to_array($1, chr(10)))`
	// definitionsQuery returns SQL that may read custom settings.
	definitionsQuery = `select prosrc from pg_proc where oid >= 16384 and prosrc ~* 'current_setting' union all select concat(qual, with_check) from pg_policies
		union all select pg_get_expr(adbin, adrelid) from pg_attrdef union all select definition from pg_views where schemaname !~ '^pg_|^information_schema$'`
)

var customSetting = regexp.MustCompile(`(?i)current_setting\s*\(\s*'(\w+(?:\.\w+)+)'`)

// readBlueprint reads what a dump of the source lacks.
func (s *Source) readBlueprint(ctx context.Context, conn *pgconn.PgConn, role string, statements []string) (b blueprint, err error) {
	if b.dumpPlan, err = s.planDump(ctx, conn, role); err != nil {
		return b, err
	}
	read := func(sql string, parameters ...[]byte) []string {
		list, wrong := sqlrows.Column(ctx, conn, sql, parameters...)
		err = cmp.Or(err, wrong)
		return list
	}
	var custom []string // no view lists those of postgresql.conf, but their names are in the SQL that reads them
	for _, m := range customSetting.FindAllStringSubmatch(strings.Join(append(read(definitionsQuery), statements...), "\n"), -1) {
		custom = append(custom, m[1])
	}
	slices.Sort(custom)
	b.settings = read(roleSettingsQuery, []byte(strings.Join(slices.Compact(custom), " ")))
	b.roles, b.adornments = append(read(rolesQuery), read(membersQuery)...), read(adornmentsQuery)
	if size := read(sizeQuery, []byte(strings.Join(b.hidden, "\n"))); err == nil {
		b.sizeBytes, err = strconv.ParseInt(size[0], 10, 64)
	}
	if database := read(databaseQuery); err == nil {
		err = json.Unmarshal([]byte(database[0]), &b.database)
	}
	return b, err
}

// copyToScratch starts a server like the user's, and restores a dump there.
func (p *postgresCopy) copyToScratch(ctx context.Context, o Options) error {
	s := p.source
	p.name, p.nameSQL = s.Database, s.DatabaseSQL
	bin, available, err := p.startScratch(ctx, o)
	if err != nil {
		return err
	}
	var b blueprint
	if err := readCatalog(ctx, s.dumpConfig(), func(conn *pgconn.PgConn) (err error) {
		b, err = s.readBlueprint(ctx, conn, p.role, o.Statements)
		return err
	}); err != nil {
		return err
	}
	if err := sqladdress.With(ctx, s.dumpConfig(), func(conn *pgconn.PgConn) (err error) { // readCatalog overrides some
		b.serverSettings, err = sqlrows.Query(ctx, conn, serverSettingsQuery)
		return err
	}); err != nil {
		return err
	}
	if len(b.hidden) > 0 {
		o.Note("The copy lacks %s, which %s may not read.", textfmt.ListFirst(b.hidden, shownNames), s.UserSQL)
	}
	if p.ceilings, err = thisMachine(p.scratch.FreeBytes()).ceilings(s, b.sizeBytes, int64(max(o.Copies, 2))); err != nil {
		return err
	}
	hasCron := slices.Contains(available, cron) && slices.ContainsFunc(b.extensions, func(e extension) bool { return e.Name == cron })
	if hasCron {
		b.serverSettings = append(b.serverSettings, sqlrows.Row{"shared_preload_libraries", cron})
	}
	if err := p.buildServer(ctx, &b, o); err != nil {
		return err
	}
	if hasCron {
		if err := p.moveCron(ctx, p.name); err != nil {
			return err
		}
	}
	if err := errors.Join(b.lacking, p.tryExtensions(ctx, b.extensions)); err != nil {
		return err
	}
	if err := p.restoreDump(ctx, bin, b.dumpPlan); err != nil {
		return err
	}
	if hasCron {
		if err := p.moveCron(ctx, p.server.Database); err != nil {
			return err
		}
	}
	if err := p.copyStatistics(ctx); errors.As(err, new(*pgconn.PgError)) { // such as a value that a check of its domain refuses
		o.Note("The copy has fresh statistics instead of yours: %v.", err)
	} else if err != nil {
		return fmt.Errorf("copying the planner's statistics: %w", err)
	}
	p.adornments = append(b.adornments, allowConnections(p.nameSQL))
	return Execute(ctx, p.server, append(append(b.settings, b.adornments...), alterSystem("autovacuum", s.Settings["autovacuum"].Value), "select pg_reload_conf()")...)
}

// dumpConfig is that of pg_dump's session: without the settings of the address, which are meant for the load.
func (s *Source) dumpConfig() *pgconn.Config {
	return inDatabase(s.Config, s.Config.Database, map[string]string{"application_name": s.Config.RuntimeParams["application_name"]})
}

// startScratch starts a server of the source's version, or else of the next later one. It returns its programs and extensions.
func (p *postgresCopy) startScratch(ctx context.Context, o Options) (bin string, extensions []string, err error) {
	s := p.source
	number, _ := strconv.Atoi(s.Settings["server_version_num"].Value)
	major := number / 10_000
	bin, found, err := postgres.FindVersion(ctx, major)
	if err != nil {
		return "", nil, fmt.Errorf("the copy needs the programs of PostgreSQL %d or later (initdb, postgres, pg_dump, psql) in a directory of the PATH: install its server package", major)
	}
	if found != major {
		o.Note("The copy ran on PostgreSQL %d, whose plans may differ.", found)
	}
	if p.scratch, err = testbed.StartPostgres(ctx, bin, outbound.Denied, "fsync="+s.Settings["fsync"].Value); err != nil {
		return "", nil, err
	}
	for _, step := range [][2]string{ // a session cannot rename its own role
		{"postgres", "create role renamer login superuser"}, {"renamer", "alter role postgres rename to " + administrator}, {administrator, "drop role renamer"},
	} {
		if p.server, err = scratchConfig(p.scratch, step[0]); err != nil {
			return "", nil, err
		}
		if err := Execute(ctx, p.server, step[1]); err != nil {
			return "", nil, err
		}
	}
	err = sqladdress.With(ctx, p.server, func(conn *pgconn.PgConn) (err error) {
		extensions, err = sqlrows.Column(ctx, conn, "select name from pg_available_extensions")
		return err
	})
	return bin, extensions, err
}

func scratchConfig(server *testbed.Postgres, user string) (*pgconn.Config, error) {
	config, err := pgconn.ParseConfig(server.Address() + " sslmode=disable target_session_attrs=any user=" + user)
	if err != nil {
		return nil, err
	}
	return inDatabase(config, "template1", nil), nil // without the settings of the environment
}

// dropOnScratch returns the SQL that drops a database of a scratch server, which has none of the user's.
func dropOnScratch(name string) string { return "drop database if exists " + name + " with (force)" }

// buildServer gives the scratch server the roles and settings of the source, and an empty database.
func (p *postgresCopy) buildServer(ctx context.Context, b *blueprint, o Options) error {
	if err := Execute(ctx, p.server, strings.Join(b.roles, ";\n"), "alter role "+p.roleSQL+" login", dropOnScratch(p.nameSQL)); err != nil {
		return err
	}
	if err := sqladdress.With(ctx, p.server, func(conn *pgconn.PgConn) error {
		// Autovacuum waits, or it could replace the source's statistics.
		for _, x := range append(b.serverSettings, sqlrows.Row{"autovacuum", "off"}) {
			if err := p.alterWithin(ctx, conn, x[0], x[1]); err != nil {
				o.Note("The copy lacks the setting %s = %s: %v", x[0], x[1], err)
			}
		}
		return ctx.Err()
	}); err != nil {
		return err
	}
	if err := p.scratch.Restart(ctx); err != nil {
		return fmt.Errorf("starting a server with the same settings: %w", err)
	}
	d, provider := b.database, ""
	switch locale := sqlrows.Literal(d.Daticulocale + d.Datlocale); d.Datlocprovider {
	case "i":
		if provider = " locale_provider icu icu_locale " + locale; d.Daticurules != "" {
			provider += " icu_rules " + sqlrows.Literal(d.Daticurules)
		}
	case "b":
		provider = " locale_provider builtin builtin_locale " + locale
	}
	create := fmt.Sprintf("create database %s template template0 encoding %s", p.nameSQL, sqlrows.Literal(d.Encoding))
	if Execute(ctx, p.server, fmt.Sprintf("%s%s lc_collate %s lc_ctype %s", create, provider, sqlrows.Literal(d.Datcollate), sqlrows.Literal(d.Datctype))) == nil {
		return nil
	}
	// A container often has no locales. ICU's order is close to the C library's, and like it keeps a plain index from serving LIKE.
	if language, _, _ := strings.Cut(d.Datcollate, "."); provider == "" {
		provider = " locale_provider icu icu_locale " + sqlrows.Literal(strings.ReplaceAll(language, "_", "-"))
	}
	if Execute(ctx, p.server, create+provider) == nil {
		o.Note("This machine lacks the locale %s, so the copy has%s.", d.Datcollate, provider)
		return nil
	}
	o.Note("This machine lacks the locale %s, so the copy sorts strings by their bytes.", strings.TrimSpace(d.Daticulocale+d.Datlocale+" "+d.Datcollate))
	return Execute(ctx, p.server, create)
}
