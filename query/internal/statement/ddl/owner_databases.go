package ddl

import (
	"context"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// changeOwnedDatabases does for databases what REASSIGN OWNED and DROP OWNED do for other objects. It runs in a transaction of its own,
// after that of the session's database. DROP OWNED drops no database, and revokes the roles' privileges on them.
func (ch *Change) changeOwnedDatabases(ctx context.Context) error {
	from, newOwner, err := ch.ownedRoles(ctx)
	if err != nil {
		return err
	}
	return ch.Cluster.ChangeDirectory(ctx, func(tx *txn.Tx, dir *catalog.Directory) (next *catalog.Directory, err error) {
		for _, name := range slices.Sorted(maps.Keys(dir.Databases)) {
			old := dir.Databases[name]
			db := *old
			if db.Access = accessAfterOwned(old.Access, from, newOwner); db.Access == old.Access {
				continue
			}
			if dir, err = dir.Alter(tx, old, &db); err != nil {
				return nil, err
			}
			next = dir
		}
		return next, nil
	})
}

// accessAfterOwned returns the privileges on a database after REASSIGN OWNED, or after DROP OWNED if newOwner is 0. It returns a
// itself if nothing changes.
func accessAfterOwned(a *catalog.Access, from []uint32, newOwner uint32) *catalog.Access {
	for _, role := range from {
		if newOwner != 0 && a.OwnerID() == role {
			a = a.WithOwner(newOwner)
		} else if newOwner == 0 && a.RefersTo(role) && a.OwnerID() != role {
			a = a.WithoutRole(role)
		}
	}
	return a
}

// refuseOwnedDatabases returns an error if the statement has to change databases, which a transaction block cannot do.
func (ch *Change) refuseOwnedDatabases(ctx context.Context, from []uint32, newOwner uint32) error {
	dir, err := ch.Cluster.Directory(ctx)
	if err != nil {
		return err
	}
	for name, db := range dir.Databases {
		if accessAfterOwned(db.Access, from, newOwner) != db.Access {
			return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported in a transaction block for roles with rights on database %q", Command(ch.node), name)
		}
	}
	return nil
}
