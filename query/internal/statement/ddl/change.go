package ddl

import (
	"context"
	"errors"
	"fmt"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A Change is one DDL statement while it runs. It is for one goroutine.
type Change struct {
	Environment
	sql     string
	node    *pgquery.Node // nil for the changes that no client has asked for
	shardBy parse.ShardClause

	inBlock bool // it began in a transaction block of the client
	trusted bool // the privileges were checked already
	// isCascade says that it is an ALTER TABLE by which another statement drops a dependent column.
	isCascade bool
	notices   []*sqlstate.Error // the notices of the last try
}

// An Environment holds the node, database and session state that a schema change works on.
type Environment struct {
	Runner    *runner.Runner
	Cluster   *catalogcache.Cluster
	DB        *catalogcache.Database
	Overlay   *catalogcache.Overlay // of the session
	Sequences *sequence.Cache
	// Identity and Settings are those of the session. Parts of a statement run as an owner or under another search path.
	Identity *acl.Identity
	Settings *settings.State
	Host     Host
}

// New returns the change that a statement makes. n is the syntax tree of sql, which must be without its SHARD BY clause.
func New(env Environment, sql string, n *pgquery.Node, shardBy parse.ShardClause) *Change {
	return &Change{Environment: env, sql: sql, node: n, shardBy: shardBy}
}

// part returns a change that runs as a part of this one, and collects its own notices.
func (ch *Change) part(sql string, n *pgquery.Node) *Change {
	return New(ch.Environment, sql, n, parse.ShardClause{})
}

// Run runs a statement for which Command is not empty: in the open transaction block, or in transactions of its own. It sends the
// notices, and returns the command tag and the number of rows with which it has filled a new table.
func (ch *Change) Run(ctx context.Context) (tag string, filled int, err error) {
	tag, ch.inBlock = Command(ch.node), ch.Host.Tx() != nil
	if err := ch.returnUnusedNumbers(ctx); err != nil {
		return "", 0, err
	}
	filled, err = ch.dispatch(ctx, tag)
	if errors.Is(err, errInherited) {
		err = ch.Host.InTransaction(ctx, func() error { return ch.changeSchemaInBlock(ctx) })
	}
	if err != nil {
		return "", 0, err
	}
	ch.SendNotices()
	if s := CreateTableAsOf(ch.node); s != nil && !s.Into.SkipData && len(ch.notices) == 0 {
		return fmt.Sprintf("SELECT %d", filled), filled, nil
	}
	return tag, 0, nil
}

// locale returns the settings by which the dates and intervals of a definition are read.
func (ch *Change) locale() value.Locale { return ch.Settings.Now().TextStyle().Locale() }

// requirePrivileges returns an error if the current role lacks one of some privileges.
func (ch *Change) requirePrivileges(ctx context.Context, schema *catalog.Schema, needs []plan.RequiredPrivilege) error {
	a, err := ch.Host.Authority(ctx)
	if err != nil {
		return err
	}
	return a.RequirePrivileges(schema, needs)
}

// runRestricted runs code that a role has defined as that role, and undoes its changes of settings. Otherwise it could set a
// search path under which the client's next statement calls the role's functions.
func (ch *Change) runRestricted(role uint32, run func() error) error {
	defer ch.Identity.SwitchContext(ch.Identity.SwitchRestricted(role))
	defer ch.Settings.RollbackTo(ch.Settings.Mark())
	return run()
}

// maxNewTables returns how many table IDs the statement needs at most.
func (ch *Change) maxNewTables() int {
	if ch.node.GetDropStmt() != nil { // it reserves IDs when it knows its tables
		return 0
	}
	return 2 + parse.CountSequences(ch.node) // with the schema for temporary tables
}

// prepareSchemaChange checks the statement's privileges, and returns the schema as the session sees it, with IDs
// reserved for new tables. For the first temporary object it creates the session's temporary schema.
func (ch *Change) prepareSchemaChange(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) (*catalog.Schema, error) {
	schema = ch.Host.UnderSearchPath(schema)
	if err := ch.permitChange(ctx, schema); err != nil {
		return nil, err
	}
	schema, err := schema.Reserve(ctx, tx, ch.maxNewTables())
	if err != nil || !ch.createsTemporary(schema) || schema.TemporaryNamespace() != "" {
		return schema, err
	}
	return ch.createTemporarySchema(ctx, tx, schema)
}

// withPreparation returns fn between prepareSchemaChange and requireDefinitionFormat.
func (ch *Change) withPreparation(ctx context.Context, fn catalogcache.ChangeFunc) catalogcache.ChangeFunc {
	return func(tx *txn.Tx, schema *catalog.Schema) error {
		schema, err := ch.prepareSchemaChange(ctx, tx, schema)
		if err == nil {
			err = ch.requireBlockForRelatives(schema)
		}
		if err == nil {
			schema, err = ch.storeLinks(tx, schema)
		}
		if err == nil {
			err = fn(tx, schema)
		}
		if err != nil {
			return err
		}
		return ch.requireDefinitionFormat(ctx, tx, schema)
	}
}

// changeSchema runs fn in a transaction of its own: see catalogcache.Database.Change.
func (ch *Change) changeSchema(ctx context.Context, fn catalogcache.ChangeFunc) error {
	return ch.DB.Change(ctx, ch.withPreparation(ctx, fn))
}

// changeTables is changeSchema for existing objects, under the locks of the tables that the statement names: see
// catalogcache.Database.Alter.
func (ch *Change) changeTables(ctx context.Context, fn catalogcache.ChangeFunc) error {
	return ch.withNamedLocks(ctx, func(ctx context.Context) error { return ch.DB.Alter(ctx, ch.withPreparation(ctx, fn)) })
}

// SendNotices sends the notices that the statement's last attempt has collected.
func (ch *Change) SendNotices() {
	for _, n := range ch.notices {
		ch.Host.Notice(n)
	}
}

// noticeSkipped adds a notice about a part that was skipped, as with IF EXISTS.
//
//go:noinline
func (ch *Change) noticeSkipped(format string, args ...any) {
	ch.notices = append(ch.notices, sqlstate.New(sqlstate.Success, format+", skipping", args...))
}
