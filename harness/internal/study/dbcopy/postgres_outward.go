package dbcopy

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/outbound"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// An outward path is a way from a database to other systems. Package outbound cuts all those of a scratch server. On any other server only
// the catalog can, and only those that it knows.
const (
	clientExtensions = `('dblink', 'http', 'pg_net', 'aws_lambda', 'aws_s3')`
	ownSubscriptions = `pg_subscription where subdbid = (select oid from pg_database where datname = current_database())`

	outwardPathsQuery = `select 'the extension ' || extname from pg_extension where extname in ` + clientExtensions + ` or extname = 'pg_cron'
		union all select 'the foreign server ' || quote_ident(srvname) from pg_foreign_server
		union all select 'the subscription ' || quote_ident(subname) from ` + ownSubscriptions + ` order by 1`

	refusal = `begin raise sqlstate '08001' using message = 'phantom: the copy may not connect out'; end`

	// cutFileWrappers is for wrappers that need no connection, such as one that writes to a file of SQLite.
	cutFileWrappers = `do $$ declare w name; begin for w in select fdwname from pg_foreign_data_wrapper where fdwhandler <> 0 and fdwname <> 'postgres_fdw' loop
		execute format('alter foreign data wrapper %I no handler', w); end loop; end $$`

	// cutClients keeps functions and foreign tables in the schema if the role may, so that only their use fails.
	cutClients = `declare x record; f oid; begin
		for x in select oid, extname from pg_extension where extname in ` + clientExtensions + ` loop begin
			for f in select p.oid from pg_proc p join pg_depend d on (d.classid, d.objid, d.refobjid, d.deptype) = ('pg_proc'::regclass, p.oid, x.oid, 'e')
				where p.prokind = 'f' and p.oid not in (select fdwvalidator from pg_foreign_data_wrapper) loop
				execute (select format('create or replace function %s.%I(%s) returns %s language plpgsql as %L', pronamespace::regnamespace, proname,
					pg_get_function_arguments(f), pg_get_function_result(f), $refusal$` + refusal + `$refusal$) from pg_proc where oid = f);
			end loop;
		exception when insufficient_privilege then execute format('drop extension %I', x.extname);
		end; end loop;
		for x in select oid, fdwname from pg_foreign_data_wrapper where fdwhandler <> 0 loop begin
			execute format('alter foreign data wrapper %I no handler', x.fdwname);
		exception when insufficient_privilege then
			execute coalesce(case when x.fdwname = 'postgres_fdw'
				then (select string_agg(format('drop user mapping for %I server %I', usename, s.srvname), ';')
					from pg_user_mappings join pg_foreign_server s on s.oid = srvid where srvfdw = x.oid)
				else (select string_agg(format('drop server %I cascade', srvname), ';') from pg_foreign_server where srvfdw = x.oid) end, '');
		end; end loop; end`

	// cutWorkers never drops a subscription, which would drop slots on the publisher. Without its slot and its address, a migration may.
	cutWorkers = `declare s name; begin
		for s in select subname from ` + ownSubscriptions + ` loop
			execute format('alter subscription %1$I disable; alter subscription %1$I set (slot_name = none); alter subscription %1$I connection %2$L',
				s, 'host=/nonexistent password=none');
		end loop;
		if to_regnamespace('cron') is not null and exists (select from pg_stat_activity where datname = current_database() and application_name = 'pg_cron scheduler') then
			perform set_config('row_security', 'off', true); -- fails rather than miss the jobs of other roles
			update cron.job set active = false;
		end if; end`

	// cutFuturePaths is for what a migration creates. As members of an extension its objects stay out of a dump, which a migration
	// tool may write into the user's repository.
	cutFuturePaths = `begin
		if to_regnamespace('phantom_outbound') is not null then return; end if;
		create schema phantom_outbound;
		create function phantom_outbound.refuse() returns event_trigger language plpgsql as $body$` + refusal + `$body$;
		create function phantom_outbound.cut() returns event_trigger language plpgsql security definer set search_path = pg_catalog, pg_temp as $body$` + cutClients + `$body$;
		create event trigger phantom_outbound_refuse on ddl_command_start when tag in ('CREATE SUBSCRIPTION', 'ALTER SUBSCRIPTION') execute function phantom_outbound.refuse();
		create event trigger phantom_outbound_cut on ddl_command_end
			when tag in ('CREATE EXTENSION', 'ALTER EXTENSION', 'CREATE USER MAPPING', 'CREATE FOREIGN TABLE') execute function phantom_outbound.cut();
		if exists (select from pg_extension where extname = 'pg_cron') then
			create function phantom_outbound.deactivate() returns trigger language plpgsql as 'begin new.active = false; return new; end';
			create trigger phantom_outbound before insert or update on cron.job for each row execute function phantom_outbound.deactivate();
			alter extension plpgsql add function phantom_outbound.deactivate();
		end if;
		alter extension plpgsql add schema phantom_outbound;
		alter extension plpgsql add function phantom_outbound.refuse(); alter extension plpgsql add event trigger phantom_outbound_refuse;
		alter extension plpgsql add function phantom_outbound.cut(); alter extension plpgsql add event trigger phantom_outbound_cut;
		exception when insufficient_privilege then null; end`

	// beginCut keeps event triggers from firing if the role may: one that audits DDL could use a path before it is cut.
	beginCut = `begin isolation level read committed, read write; set local statement_timeout = 0; set local lock_timeout = '10s';
		set local idle_in_transaction_session_timeout = 0;
		do $$ begin set local session_replication_role = replica; exception when insufficient_privilege then null; end $$`
)

// cutByCatalog cuts the known outward paths of a database, after beginCut. It changes nothing in other databases. It reports whether
// the paths that a migration creates are cut too.
func cutByCatalog(ctx context.Context, conn *pgconn.PgConn) (isLasting bool, err error) {
	for _, block := range []string{cutClients, cutWorkers, cutFuturePaths} {
		if err := conn.Exec(ctx, "do "+sqlrows.Literal(block)).Close(); err != nil {
			return false, fmt.Errorf("it could reach real data by a path that this role cannot cut: remove that object, or connect as a superuser: %w", err)
		}
	}
	answer, err := sqlrows.Text(ctx, conn, "select to_regnamespace('phantom_outbound') is not null")
	return answer == "t", err
}

// isolate cuts the outward paths of a copy that package outbound leaves.
func (p *postgresCopy) isolate(ctx context.Context) error {
	return sqladdress.With(ctx, p.Admin(), func(conn *pgconn.PgConn) error {
		if err := conn.Exec(ctx, beginCut).Close(); err != nil {
			return err
		}
		if p.scratch != nil && outbound.FilterError() == nil {
			return conn.Exec(ctx, cutFileWrappers+"; commit").Close()
		}
		if _, err := cutByCatalog(ctx, conn); err != nil {
			return err
		}
		return conn.Exec(ctx, "commit").Close()
	})
}

// noteOutwardPaths names those of the source, and the code that could still connect out.
func (p *postgresCopy) noteOutwardPaths(ctx context.Context) error {
	const shownPaths = 10
	var paths, languages []string
	if err := readCatalog(ctx, p.source.dumpConfig(), func(conn *pgconn.PgConn) (err error) {
		if paths, err = sqlrows.Column(ctx, conn, outwardPathsQuery); err != nil {
			return err
		}
		languages, err = sqlrows.Column(ctx, conn, "select lanname from pg_language where lanispl and not lanpltrusted order by 1")
		return err
	}); err != nil {
		return err
	}
	if len(paths) > 0 {
		p.note("Your database reaches out by %s. On the copy that is cut: statements that connect out fail, and no job or subscription runs.", textfmt.ListFirst(paths, shownPaths))
	}
	cause := "it is on your server"
	if p.scratch != nil {
		if outbound.FilterError() == nil {
			return nil
		}
		cause = outbound.FilterError().Error()
	}
	if len(paths)+len(languages) > 0 {
		p.note("The kernel does not confine the copy (%s), so these can still connect out: %s.", cause,
			textfmt.ListFirst(append(languages, "COPY PROGRAM", "other extensions"), shownPaths))
	}
	return nil
}
