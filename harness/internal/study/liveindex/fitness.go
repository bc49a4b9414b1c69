package liveindex

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// fitnessQuery finds a standby by its connection, or by its slot while it is away. The senders of logical replication replay no locks.
const fitnessQuery = `select current_setting('transaction_read_only'),
	exists (select from pg_catalog.pg_replication_slots where slot_type = 'physical') or exists (select from pg_catalog.pg_stat_replication r
		where not exists (select from pg_catalog.pg_replication_slots where active_pid = r.pid and slot_type = 'logical'))`

// checkFitness returns an error unless indexes may be built and dropped. The connection must be new: an older one has older defaults.
func (s *session) checkFitness(ctx context.Context, conn *pgconn.PgConn) error {
	rows, err := sqlrows.Query(ctx, conn, fitnessQuery)
	switch {
	case err != nil:
		return err
	case rows[0][0] == "on":
		return errors.New("the database is read-only, by default_transaction_read_only: no index is built or dropped until that is off")
	case rows[0][1] == "t" && !s.allowsStandbys:
		return errors.New("the server has a physical standby, where dropping an index stalls the replay and cancels queries, " +
			"and an index that does not help is dropped: pass --allow-standbys to accept that, or run tune without --apply")
	}
	return nil
}

// checkFitnessAnew is checkFitness on a connection of its own.
func (s *session) checkFitnessAnew(ctx context.Context) error {
	return sqladdress.With(ctx, s.config, func(conn *pgconn.PgConn) error { return s.checkFitness(ctx, conn) })
}

// checkVersion returns an error for a server_version_num whose concurrent builds can miss rows, as the release notes of 14.4 report.
func checkVersion(number string) error {
	if n, _ := strconv.Atoi(number); n >= 14_00_00 && n < 14_00_04 {
		return fmt.Errorf("in PostgreSQL 14.%d CREATE INDEX CONCURRENTLY can build a corrupt index: upgrade to 14.4 or later", n%100)
	}
	return nil
}

const (
	// minOldTransaction is the least age of a transaction for which a build is put off.
	minOldTransaction = 10 * time.Second
	// oldTransactionsQuery returns the sessions whose transaction is older than $1 seconds, and has a snapshot or a lock on the tables $2.
	// PhantomDB, which $3 names, shows no snapshots.
	oldTransactionsQuery = `select pid from pg_stat_activity a where datname = current_database() and backend_type = 'client backend'
		and pid <> pg_backend_pid() and extract(epoch from clock_timestamp() - xact_start) > $1::float8
		and ($3::bool or backend_xmin is not null or exists (select from pg_locks l where l.pid = a.pid and relation::text = any (string_to_array($2, ' '))))`
	// blockersQuery returns the sessions for which one waits. A prepared transaction is 0.
	blockersQuery = `select unnest(pg_catalog.pg_blocking_pids($1::int))`
)

// oldTransactions describes the sessions whose transactions a build on some tables would wait for, and that are older than an age, or returns "".
func (s *session) oldTransactions(ctx context.Context, leaves []leaf, age time.Duration) (string, error) {
	var oids []string
	for _, l := range leaves {
		oids = append(oids, l.oid)
	}
	pids, err := sqlrows.Column(ctx, s.conn, oldTransactionsQuery, fmt.Append(nil, age.Seconds()), []byte(strings.Join(oids, " ")), fmt.Append(nil, s.isPhantomDB))
	if err != nil {
		return "", err
	}
	return describeSessions(ctx, s.conn, pids)
}

// describeSessions names sessions by what their owner would recognize, without their statements, which have values.
func describeSessions(ctx context.Context, conn *pgconn.PgConn, pids []string) (string, error) {
	const shownSessions = 3
	if len(pids) == 0 {
		return "", nil
	}
	rows, err := sqlrows.Query(ctx, conn, `select pid, usename, application_name, extract(epoch from clock_timestamp() - xact_start)
		from pg_catalog.pg_stat_activity where pid::text = any (string_to_array($1, ' ')) order by xact_start`, []byte(strings.Join(pids, " ")))
	var list []string
	for _, r := range rows {
		facts := []string{"role " + r[1], r[2]}
		if r[3] != "" { // the role may not see it
			facts = append(facts, "in a transaction for "+cli.Clock(time.Duration(r.Number(3)*float64(time.Second))))
		}
		list = append(list, fmt.Sprintf("session %s (%s)", r[0], strings.Join(slices.DeleteFunc(facts, func(fact string) bool { return fact == "" }), ", ")))
	}
	if slices.Contains(pids, "0") {
		list = append(list, "a transaction of pg_prepared_xacts")
	}
	return errorkinds.Printable(textfmt.ListFirst(list, shownSessions)), err
}

// hiddenReader returns a role whose statements the view hides, and that may read a table, or "". A superuser's are no application's.
func (m *Manager) hiddenReader(ctx context.Context, table string) (string, error) {
	statements, err := m.readStatements(ctx)
	var roles []string
	for _, s := range statements {
		if s.IsHidden() && !slices.Contains(roles, s.Role) {
			roles = append(roles, s.Role)
		}
	}
	if err != nil || len(roles) == 0 {
		return "", err
	}
	return sqlrows.Text(ctx, m.session.conn, `select rolname from pg_roles where rolname = any (string_to_array($1, chr(10))) and not rolsuper
		and has_any_column_privilege(oid, to_regclass($2), 'select') order by 1 limit 1`, []byte(strings.Join(roles, "\n")), []byte(table))
}
