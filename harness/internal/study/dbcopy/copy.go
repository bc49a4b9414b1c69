package dbcopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
)

// The databases of a copy on a shared server: the one that gets the load, and on PostgreSQL the one from which that is restored.
const (
	workDatabase = "phantom_tune"
	baseDatabase = "phantom_tune_base"
)

// A Copy is a copy of the user's database.
type Copy interface {
	// Config returns the configuration of the user's sessions, and Admin that of a role that may change all tables.
	Config() *pgconn.Config
	Admin() *pgconn.Config
	// Owner returns the configuration of the role that would run a migration: the user's, or else the owner of most tables.
	Owner(ctx context.Context) (*pgconn.Config, error)
	// Tracer opens a session with a configuration of the user's, which sees nested plans if the server can show them.
	Tracer(ctx context.Context, config *pgconn.Config, timeout time.Duration) (*trace.Tracer, error)

	// Save keeps the data and the schema. Restore returns to them.
	Save(ctx context.Context) error
	Restore(ctx context.Context) error
	// Configure changes settings of PostgreSQL, or the testbed.NodeSettings of a node, and keeps the others. Only a scratch server can restart.
	Configure(ctx context.Context, values map[string]string, restarts bool) error
	// Twin copies a scratch server as it is now, or returns the next clone.
	Twin(ctx context.Context) (Copy, error)
	// Close removes the copy, and undoes all changes of a disposable server. A clone stays as it is.
	Close(ctx context.Context) error
}

// A Source is the user's database.
type Source struct {
	Config      *pgconn.Config
	Version     string
	IsPhantomDB bool
	// DatabaseSQL and UserSQL are in quotes if they need them.
	Database, DatabaseSQL, UserSQL string
	IsSuperuser, OwnsDatabase      bool
	// Indexes has their definitions.
	Indexes  string
	Settings map[string]Setting

	address, user string
	isPooled      bool
	tables        []string // their names as SQL
}

// A Setting is a row of pg_settings.
type Setting struct{ Value, Context, Source, File, Type string }

// Inspect reads the facts of a database.
func Inspect(ctx context.Context, address, program string) (*Source, error) {
	config, err := sqladdress.ParseNode(address, "")
	if err != nil {
		return nil, err
	}
	s := &Source{address: address, Config: config}
	return s, sqladdress.With(ctx, config, func(conn *pgconn.PgConn) error {
		s.isPooled = sqladdress.IsPooled(ctx, conn)
		if !s.isPooled && config.RuntimeParams["application_name"] == "" { // PgBouncer passes a name on to clients that have none
			config.RuntimeParams["application_name"] = program
		}
		return s.inspect(ctx, conn)
	})
}

func (s *Source) inspect(ctx context.Context, conn *pgconn.PgConn) error {
	rows, err := sqlrows.Query(ctx, conn, `select version(), current_database(), quote_ident(current_database()), session_user, quote_ident(session_user),
		(select rolsuper from pg_roles where rolname = session_user),
		(select pg_has_role(session_user, datdba, 'usage') from pg_database where datname = current_database())`)
	if err != nil {
		return err
	}
	r := rows[0]
	s.Database, s.DatabaseSQL, s.user, s.UserSQL, s.IsSuperuser, s.OwnsDatabase = r[1], r[2], r[3], r[4], r[5] == "t", r[5] == "t" || r[6] == "t"
	if strings.HasPrefix(s.Database, workDatabase) {
		return fmt.Errorf("the database is called %s: expected a name that does not begin with %s, as those of the copy do", s.Database, workDatabase)
	}
	switch words := strings.Fields(r[0]); {
	case sqladdress.IsPhantomDB(r[0]):
		s.Version, s.IsPhantomDB = "PhantomDB", true
	case len(words) > 1 && words[0] == "PostgreSQL":
		s.Version = words[0] + " " + strings.TrimSuffix(words[1], ",")
	default:
		return fmt.Errorf("the server is %.40q: expected PostgreSQL or PhantomDB", r[0])
	}
	if rows, err = sqlrows.QueryYielding(ctx, conn, "select string_agg(indexdef, chr(10) order by indexdef) from pg_indexes where schemaname !~ '^pg_'"); err != nil {
		return err
	}
	s.Indexes = rows[0][0]
	if s.tables, err = sqlrows.Column(ctx, conn, relationsQuery); err != nil {
		return err
	}
	rows, err = sqlrows.Query(ctx, conn, "select name, current_setting(name), context, source, sourcefile, vartype from pg_settings")
	s.Settings = map[string]Setting{}
	for _, r := range rows {
		s.Settings[r[0]] = Setting{r[1], r[2], r[3], r[4], r[5]}
	}
	return err
}

const (
	qualifiedName  = `quote_ident(n.nspname) || '.' || quote_ident(c.relname)`
	userRelations  = ` pg_class c join pg_namespace n on n.oid = c.relnamespace where n.nspname !~ '^pg_' and n.nspname <> 'information_schema'`
	relationsQuery = `select ` + qualifiedName + ` from` + userRelations
)

// Options say how to copy.
type Options struct {
	// IsDisposable makes the copy on the source's server.
	IsDisposable bool
	// Clones are the addresses of two or more PostgreSQL databases that the user has marked as disposable. Open returns the first
	// instead of copying, and each Twin the next. They refuse Save, Restore and Configure.
	Clones []string
	// Copies is how many copies of a PostgreSQL database must fit this machine at once, with twins and saved ones. Default and minimum: 2.
	Copies int
	// Role is the role of a PostgreSQL source as which Config and Tracer act. Default: that of the address.
	Role string
	// Node has the first settings of a scratch PhantomDB node.
	Node testbed.NodeSettings
	// Statements are those of the workload. They may name custom settings.
	Statements []string
	// Note gets what the user must know of the copy.
	Note func(format string, args ...any)
}

// Open copies a database. The caller closes the copy after an error too.
func Open(ctx context.Context, s *Source, o Options) (Copy, error) {
	if s.IsPhantomDB {
		p := &phantomCopy{}
		if len(o.Clones) > 0 {
			return p, errors.New("--clone needs PostgreSQL, and the server is PhantomDB")
		}
		return p, p.open(ctx, s, o)
	}
	p := &postgresCopy{source: s, note: o.Note, lowered: map[string]bool{}}
	copied, err := p.open(ctx, o)
	if err != nil {
		return p, err
	}
	return copied, p.noteOutwardPaths(ctx)
}

// inheritedSettings returns the settings that the sessions of the user's database get from it, their role or their address. A copy under
// another name has none of these.
func inheritedSettings(ctx context.Context, s *Source) (map[string]string, error) {
	params := maps.Clone(s.Config.RuntimeParams)
	for name, x := range s.Settings {
		isOwn := x.Source == "database" || x.Source == "user" || x.Source == "database user"
		if x.Context == "user" && isOwn || name == "default_transaction_isolation" {
			params[name] = x.Value
		}
	}
	return params, sqladdress.With(ctx, s.Config, func(conn *pgconn.PgConn) error { // pg_settings lacks custom settings
		rows, err := sqlrows.Query(ctx, conn, `select name, current_setting(name) from (select split_part(unnest(setconfig), '=', 1) as name from pg_db_role_setting
			where setdatabase in (0, (select oid from pg_database where datname = current_database()))) s where name like '%.%' and current_setting(name, true) is not null`)
		for _, r := range rows {
			if _, isKnown := s.Settings[r[0]]; !isKnown {
				params[r[0]] = r[1]
			}
		}
		return err
	})
}

// withoutLimits lifts the limits that a role or a database sets for the application's statements.
const withoutLimits = "set statement_timeout = 0; set lock_timeout = 0; set default_transaction_read_only = off"

// Execute runs administrative statements on a new connection, each by itself. It changes the settings of the session, so it is only
// for copies and claimed servers.
//
//go:noinline
func Execute(ctx context.Context, config *pgconn.Config, statements ...string) error {
	return withoutLimitsOn(ctx, config, func(conn *pgconn.PgConn) error {
		for _, sql := range statements {
			if err := conn.Exec(ctx, sql).Close(); err != nil {
				return err
			}
		}
		return nil
	})
}

// withoutLimitsOn calls do with a new connection that has run withoutLimits.
func withoutLimitsOn(ctx context.Context, config *pgconn.Config, do func(*pgconn.PgConn) error) error {
	return sqladdress.With(ctx, config, func(conn *pgconn.PgConn) error {
		if err := conn.Exec(ctx, withoutLimits).Close(); err != nil {
			return err
		}
		return do(conn)
	})
}

// inDatabase returns a configuration for another database, with some settings.
func inDatabase(config *pgconn.Config, database string, params map[string]string) *pgconn.Config {
	c := config.Copy()
	c.Database, c.RuntimeParams = database, map[string]string{}
	maps.Copy(c.RuntimeParams, params)
	return c
}

// ErrNoClone is the error of Twin when all clones that the user has supplied are in use.
var ErrNoClone = errors.New("no further clone")
