package ddl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// runDatabaseCommand runs CREATE, DROP and ALTER DATABASE, GRANT, REVOKE and COMMENT on databases, and ALTER SYSTEM.
func (ch *Change) runDatabaseCommand(ctx context.Context, command string) error {
	if _, err := ch.Cluster.CreateDirectory(ctx); err != nil {
		return err
	}
	if err := ch.permitDatabase(ctx); err != nil {
		return err
	}
	ch.notices = nil
	switch n := ch.node; {
	case n.GetCreatedbStmt() != nil:
		return ch.createDatabase(ctx, n.GetCreatedbStmt())
	case n.GetDropdbStmt() != nil:
		return ch.dropDatabase(ctx, n.GetDropdbStmt())
	case n.GetGrantStmt() != nil:
		return ch.grantOnDatabases(ctx)
	case n.GetRenameStmt() != nil:
		return ch.renameDatabase(ctx, n.GetRenameStmt())
	case n.GetAlterOwnerStmt() != nil:
		s := n.GetAlterOwnerStmt()
		owner, err := ch.newOwner(ctx, s.Newowner)
		if err != nil {
			return err
		}
		return ch.alterDatabase(ctx, s.Object.GetString_().GetSval(), func(db *catalog.Database) error {
			db.Access = db.Access.WithOwner(owner)
			return nil
		})
	case n.GetCommentStmt() != nil:
		return ch.commentOnDatabase(ctx, n.GetCommentStmt())
	case n.GetAlterDatabaseStmt() != nil:
		s := n.GetAlterDatabaseStmt()
		return ch.alterDatabase(ctx, s.Dbname, func(*catalog.Database) error { return checkDatabaseOptions(nil, s.Options) })
	case n.GetAlterDatabaseSetStmt() != nil:
		return ch.setDatabaseDefaults(ctx, n.GetAlterDatabaseSetStmt().Dbname, n.GetAlterDatabaseSetStmt().Setstmt)
	case n.GetAlterRoleSetStmt() != nil:
		return ch.setDatabaseDefaults(ctx, n.GetAlterRoleSetStmt().Database, n.GetAlterRoleSetStmt().Setstmt)
	}
	return ch.alterSystem(ctx, ch.node.GetAlterSystemStmt().Setstmt)
}

// createDatabase runs CREATE DATABASE: it adds the database to the directory, for the current role or the given OWNER. It
// fails if the name exists, or may have been one of the first database.
func (ch *Change) createDatabase(ctx context.Context, s *pgquery.CreatedbStmt) error {
	a, err := ch.Host.Authority(ctx)
	if err != nil {
		return err
	}
	access := catalog.OwnedBy(a.ID())
	for _, n := range s.Options {
		if d := n.GetDefElem(); d.Defname == "owner" && d.Arg != nil {
			owner, err := ch.newOwner(ctx, &pgquery.RoleSpec{Roletype: pgquery.RoleSpecType_ROLESPEC_CSTRING, Rolename: d.Arg.GetString_().GetSval()})
			if err != nil {
				return err
			}
			access = catalog.OwnedBy(owner)
		}
	}
	db := catalog.Database{Name: s.Dbname, Access: access}
	var template *catalog.Database
	err = ch.Cluster.ChangeDirectory(ctx, func(tx *txn.Tx, dir *catalog.Directory) (next *catalog.Directory, err error) {
		if first := dir.First(); dir.Unknown == catalog.UnknownShared && dir.Databases[s.Dbname] == nil {
			// Clients that connect by this name would find an empty database instead of their tables.
			return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "cannot create database %q, because its name has led to database %q in this cluster", s.Dbname, first.Name).
				With("", fmt.Sprintf("To make this name refer to the tables of %[1]q, use ALTER DATABASE %[1]q RENAME TO %[2]q. To create empty databases, first run ALTER SYSTEM SET unknown_databases = refused.", first.Name, s.Dbname))
		}
		if err := checkDatabaseOptions(dir, s.Options); err != nil {
			return nil, err
		}
		if dir.Databases[s.Dbname] != nil {
			return nil, errDatabaseExists(s.Dbname)
		}
		if template = templateOf(dir, s); template == nil {
			_, next, err = dir.Create(ctx, tx, db)
		}
		return next, err
	})
	if err != nil || template == nil {
		return err
	}
	if a.RequireOwner(acl.DatabaseObject(template)) != nil {
		return acl.Denied("permission denied to copy database %q", template.Name)
	}
	return ch.DB.CopyDatabase(ctx, template.Name, db)
}

// templateOf returns the database that CREATE DATABASE copies, nil for an empty one.
func templateOf(dir *catalog.Directory, s *pgquery.CreatedbStmt) *catalog.Database {
	for _, n := range s.Options {
		if name := syntax.OptionText(n.GetDefElem()); n.GetDefElem().Defname == "template" && !slices.Contains(templateDatabases, name) {
			return dir.Databases[name]
		}
	}
	return nil
}

func errDatabaseExists(name string) error {
	return sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", name)
}

// dropDatabase runs DROP DATABASE. It refuses the session's own database and the cluster's first one. Other sessions in the
// database make it fail, unless FORCE ends them.
func (ch *Change) dropDatabase(ctx context.Context, s *pgquery.DropdbStmt) error {
	dir, err := ch.Cluster.Directory(ctx)
	if err != nil {
		return err
	}
	db := dir.Databases[s.Dbname]
	switch {
	case db == nil && s.MissingOk:
		ch.noticeSkipped("database %q does not exist", s.Dbname)
		return nil
	case db == nil:
		return catalogcache.ErrNoDatabase(s.Dbname, dir)
	case ch.isInDatabase(db):
		return sqlstate.New(sqlstate.ObjectInUse, "cannot drop the currently open database")
	case db.ID == 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot drop database %q, which is the first one of the cluster", db.Name).
			With("It is the default database of sessions.", "Drop its tables, or rename it.")
	}
	root, subject := db.Root(), catalogcache.DropSubject
	if slices.ContainsFunc(s.Options, func(n *pgquery.Node) bool { return n.GetDefElem().GetDefname() == "force" }) {
		subject = catalogcache.ForceSubject
	}
	return ch.withClosedDatabase(ctx, db, subject, func(c *catalog.LeaseBarrier) error {
		return ch.Cluster.ChangeDirectory(ctx, func(tx *txn.Tx, dir *catalog.Directory) (*catalog.Directory, error) {
			current := dir.Databases[db.Name]
			if current == nil || current.ID != root.ID() {
				return nil, catalogcache.ErrNoDatabase(db.Name, dir)
			}
			if err := catalogcache.ReopenCatalog(ctx, tx, c); err != nil {
				return nil, err
			}
			return dir.Drop(ctx, tx, current)
		})
	})
}

// withClosedDatabase is catalogcache.Cluster.WithClosedCatalog for a change of a whole database. subject tells the nodes whether to
// refuse the change while the database has sessions, or to end them.
func (ch *Change) withClosedDatabase(ctx context.Context, db *catalog.Database, subject string, change func(c *catalog.LeaseBarrier) error) error {
	err := ch.Cluster.WithClosedCatalog(ctx, db.Root(), db.Root().Subject()+subject, change)
	if errors.Is(err, catalogcache.ErrInUse) {
		return sqlstate.New(sqlstate.ObjectInUse, "database %q is being accessed by other users", db.Name).With("There are other sessions using the database.", "")
	}
	return err
}

// isInDatabase reports whether the session's database is db.
func (ch *Change) isInDatabase(db *catalog.Database) bool { return ch.DB.Root().ID() == db.ID }

// renameDatabase runs ALTER DATABASE ... RENAME TO. It fails while the database has sessions, unless it is the cluster's first.
func (ch *Change) renameDatabase(ctx context.Context, s *pgquery.RenameStmt) error {
	rename := func(tx *txn.Tx, dir *catalog.Directory) (*catalog.Directory, error) {
		old := dir.Databases[s.Subname]
		switch {
		case old == nil:
			return nil, catalogcache.ErrNoDatabase(s.Subname, dir)
		case dir.Databases[s.Newname] != nil:
			return nil, errDatabaseExists(s.Newname)
		}
		db := *old
		db.Name = s.Newname
		return dir.Alter(tx, old, &db)
	}
	dir, err := ch.Cluster.Directory(ctx)
	if err != nil {
		return err
	}
	db := dir.Databases[s.Subname]
	switch {
	case db == nil || db.ID == 0: // sessions without a database name are in the first one, and stay there
		return ch.Cluster.ChangeDirectory(ctx, rename)
	case ch.isInDatabase(db):
		return sqlstate.New(sqlstate.FeatureNotSupported, "current database cannot be renamed")
	}
	return ch.withClosedDatabase(ctx, db, catalogcache.DropSubject, func(c *catalog.LeaseBarrier) error {
		return ch.Cluster.ChangeDirectory(ctx, func(tx *txn.Tx, dir *catalog.Directory) (*catalog.Directory, error) {
			if err := catalogcache.ReopenCatalog(ctx, tx, c); err != nil {
				return nil, err
			}
			return rename(tx, dir)
		})
	})
}

// alterDatabase replaces the directory's entry of a database by a copy that fn has changed.
func (ch *Change) alterDatabase(ctx context.Context, name string, fn func(db *catalog.Database) error) error {
	change := func(tx *txn.Tx, dir *catalog.Directory) (*catalog.Directory, error) {
		old := dir.Databases[name]
		if old == nil {
			return nil, catalogcache.ErrNoDatabase(name, dir)
		}
		db := *old
		db.Settings = maps.Clone(old.Settings)
		if err := fn(&db); err != nil {
			return nil, err
		}
		return dir.Alter(tx, old, &db)
	}
	if !ch.inBlock {
		return ch.Cluster.ChangeDirectory(ctx, change)
	}
	write := func(ctx context.Context, tx *txn.Tx) error {
		dir, err := catalog.LoadDirectory(ctx, tx, nil)
		if err == nil {
			_, err = change(tx, dir)
		}
		return err
	}
	err := ch.Runner.DryRun(ctx, func(tx *txn.Tx) error { return write(ctx, tx) })
	if err == nil {
		ch.Host.ChangeDirectoryAtCommit(write)
	}
	return err
}

// setDatabaseDefaults changes the settings that sessions in a database begin with.
func (ch *Change) setDatabaseDefaults(ctx context.Context, name string, set *pgquery.VariableSetStmt) error {
	assigned, err := ch.changedDefaults(nil, set) // FROM CURRENT means now, also if the change waits for the commit
	if err != nil {
		return err
	}
	return ch.alterDatabase(ctx, name, func(db *catalog.Database) (err error) {
		if db.Settings, err = ch.changedDefaults(db.Settings, set); err == nil {
			maps.Copy(db.Settings, assigned)
		}
		return err
	})
}

// changedDefaults returns a copy of the default settings of a database or a role, with a SET or RESET of ALTER DATABASE
// or ALTER ROLE applied.
func (ch *Change) changedDefaults(defaults map[string]string, set *pgquery.VariableSetStmt) (map[string]string, error) {
	next := maps.Clone(defaults)
	if set.Kind == pgquery.VariableSetKind_VAR_RESET_ALL { // it leaves what the role may not change
		maps.DeleteFunc(next, func(name, _ string) bool { return ch.permitStoredSetting(name) == nil })
		return next, nil
	}
	name, text, err := settings.Assignment(set)
	if err == nil {
		err = ch.permitStoredSetting(name)
	}
	if err != nil {
		return nil, err
	}
	switch set.Kind {
	case pgquery.VariableSetKind_VAR_SET_CURRENT:
		_, text, err = ch.Host.Setting(name)
	case pgquery.VariableSetKind_VAR_SET_VALUE:
	default:
		delete(next, name)
		return next, nil
	}
	switch {
	case name == settings.SessionAuthorization:
		return nil, sqlstate.New(sqlstate.CannotChangeNow, "parameter %q cannot be changed by ALTER ROLE or ALTER DATABASE", name).With("", "Set role instead.")
	case name == settings.Role && !ch.Runner.SupportsFormat(meta.FormatDefaultRole):
		return nil, runner.ErrBeforeUpgrade("a default for role is", "Nodes of the old version would ignore it.")
	}
	if next == nil {
		next = map[string]string{}
	}
	next[name] = settings.AsDefault(name, text)
	return next, err
}

// alterSystem runs ALTER SYSTEM. The only setting of the whole cluster is unknown_databases, which older nodes and createDatabase read.
func (ch *Change) alterSystem(ctx context.Context, s *pgquery.VariableSetStmt) error {
	if strings.ToLower(s.Name) != settings.UnknownDatabases {
		return sqlstate.New(sqlstate.FeatureNotSupported, "ALTER SYSTEM is only supported for %s", settings.UnknownDatabases).
			With("", "Other settings of a node are flags of phantom serve.")
	}
	if s.Kind == pgquery.VariableSetKind_VAR_SET_VALUE {
		text := settings.AssignedText(s.Name, s.Args)
		if answer, ok := catalog.ParseUnknown(text); !ok || answer != catalog.UnknownRefused {
			return sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for parameter %q: %q", settings.UnknownDatabases, text).
				With("", "The only value is refused. Create each database with CREATE DATABASE.")
		}
	}
	return ch.Cluster.ChangeDirectory(ctx, func(tx *txn.Tx, dir *catalog.Directory) (*catalog.Directory, error) {
		if dir.Unknown == catalog.UnknownRefused {
			return nil, nil
		}
		return dir.SetUnknownPolicy(tx, catalog.UnknownRefused)
	})
}
