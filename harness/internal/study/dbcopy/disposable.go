package dbcopy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// ownerName is the application_name of the connection by which a run owns a disposable server.
const ownerName = "phantom tune: owner"

// claim returns a connection that marks a disposable server as in use until it is closed. It fails if another run has one: each would
// drop the other's copy.
func (s *Source) claim(ctx context.Context) (*pgconn.PgConn, error) {
	if s.isPooled {
		return nil, errors.New("--disposable needs sessions of its own, and the address is a pooler's: name the server itself, or leave the flag out")
	}
	config := s.Config.Copy()
	config.RuntimeParams["application_name"] = ownerName
	conn, err := sqladdress.Connect(ctx, config)
	if err != nil {
		return nil, err
	}
	_ = conn.Exec(ctx, "set idle_session_timeout = 0").Close() // PostgreSQL has it from 14 on
	if err := errors.Join(awaitSoleOwner(ctx, conn), conn.Exec(ctx, withoutLimits).Close()); err != nil {
		_ = conn.Close(ctx)
		return nil, err
	}
	return conn, nil
}

// awaitSoleOwner returns an error if another run owns the server. The session of one that has just ended may still be listed.
func awaitSoleOwner(ctx context.Context, conn *pgconn.PgConn) error {
	const tries, pause = 20, 100 * time.Millisecond
	for range tries {
		owners, err := sqlrows.Query(ctx, conn, "select pid from pg_stat_activity where application_name = $1", []byte(ownerName))
		if err != nil || len(owners) <= 1 {
			return err
		}
		pace.Sleep(ctx, pause)
	}
	return errors.New("another phantom tune is running on this server")
}

// originalSettings has the value in postgresql.auto.conf of each setting that a run has changed on a disposable PostgreSQL, "" if there
// was none. The first line of baseDatabase's comment holds them, so that any later run can repair what a killed one has left.
type originalSettings map[string]string

// keep records the original value of a setting, before its first change.
func (o originalSettings) keep(ctx context.Context, conn *pgconn.PgConn, name string) error {
	if _, ok := o[name]; ok {
		return nil
	}
	value, err := sqlrows.Text(ctx, conn, "select setting from pg_file_settings where name = $1 and sourcefile ~ 'postgresql.auto.conf$' order by seqno desc limit 1", []byte(name))
	if err != nil {
		return err
	}
	o[name] = value
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return conn.Exec(ctx, fmt.Sprintf("comment on database %s is %s", baseDatabase, sqlrows.Literal(string(text)+"\n"+copyMark.Line()))).Close()
}

// ReloadedSettings are the only ones that Configure may change on a disposable server.
var ReloadedSettings = []string{"max_wal_size", "wal_compression", "commit_delay", "bgwriter_lru_maxpages"}

// removeTraces undoes all that this or a killed run has done to a disposable PostgreSQL. It trusts only the comment of a superuser's
// marked database, and only for ReloadedSettings.
func removeTraces(ctx context.Context, config *pgconn.Config) error {
	var originals originalSettings
	if err := sqladdress.With(ctx, config, func(conn *pgconn.PgConn) error {
		text, err := sqlrows.Text(ctx, conn, `select shobj_description(d.oid, 'pg_database') from pg_database d join pg_roles r on r.oid = d.datdba
			where d.datname = $1 and r.rolsuper`, []byte(baseDatabase))
		settings, isMarked := strings.CutSuffix(text, "\n"+copyMark.Line())
		if err != nil || !isMarked {
			return err
		}
		return json.Unmarshal([]byte(settings), &originals)
	}); err != nil {
		return err
	}
	var statements []string
	for name, value := range originals {
		if slices.Contains(ReloadedSettings, name) {
			statements = append(statements, alterSystem(name, value))
		}
	}
	if statements != nil {
		if err := Execute(ctx, config, append(statements, "select pg_reload_conf()")...); err != nil {
			return err
		}
		pace.Sleep(ctx, reloadTime)
	}
	return errors.Join(dropCopy(ctx, config, workDatabase), dropCopy(ctx, config, baseDatabase))
}

// copyMark tells the databases of a run from the user's with the same names.
const copyMark sqlmark.Mark = "phantom tune"

// dropCopy drops a database that a run has made. It fails if another database has that name.
func dropCopy(ctx context.Context, config *pgconn.Config, name string) error {
	return withoutLimitsOn(ctx, config, func(conn *pgconn.PgConn) error { return copyMark.Drop(ctx, conn, sqlmark.Database(name)) })
}

// replaceCopy is dropCopy, and then runs a statement that creates the database, and marks that.
func replaceCopy(ctx context.Context, config *pgconn.Config, name, create string) error {
	if err := dropCopy(ctx, config, name); err != nil {
		return err
	}
	return withoutLimitsOn(ctx, config, func(conn *pgconn.PgConn) error { return copyMark.Create(ctx, conn, sqlmark.Database(name), create) })
}
