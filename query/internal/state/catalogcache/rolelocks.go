package catalogcache

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// DDL shares the lock of each role that its definitions name. DROP ROLE excludes it, and leaves the role's name at the lock's key.

func roleLock(oid uint32) string {
	return catalog.Cluster.Key("name/role/" + strconv.FormatUint(uint64(oid), 10))
}

// RolesIn returns the roles that some definitions name as an owner, in a privilege or in a policy, and that can be dropped.
func RolesIn(edits []catalogedit.Edit) (roles []uint32, err error) {
	for _, e := range edits {
		if !bytes.Contains(e.Definition, []byte(`"Grants":`)) && !bytes.Contains(e.Definition, []byte(`"Policies":`)) {
			continue
		}
		var d struct {
			Access   catalog.Access
			Security catalog.RowSecurity
			// These are of a catalog.DefaultAccess.
			Role   uint32
			Grants []catalog.Grant
		}
		if err := json.Unmarshal(e.Definition, &d); err != nil {
			return nil, err
		}
		roles = append(roles, d.Role, d.Access.Owner)
		for _, p := range d.Security.Policies {
			roles = append(roles, p.Roles...)
		}
		for _, g := range slices.Concat(append(slices.Collect(maps.Values(d.Access.Columns)), d.Grants, d.Access.Grants)...) {
			roles = append(roles, g.To, g.By)
		}
	}
	slices.Sort(roles)
	return slices.DeleteFunc(slices.Compact(roles), func(oid uint32) bool { return oid < catalog.FirstOID }), nil
}

// roleLocks returns the keys of the role locks that some edits need, and that a transaction lacks.
func roleLocks(tx *txn.Tx, edits []catalogedit.Edit) (keys []string, err error) {
	roles, err := RolesIn(edits)
	for _, oid := range roles {
		if key := roleLock(oid); tx.LockMode(key) == 0 {
			keys = append(keys, key)
		}
	}
	return keys, err
}

// lockRoles takes some of these locks. It fails if a role was dropped, which the node's cache of the roles may not show yet.
func lockRoles(ctx context.Context, h *tablelock.Holder, keys []string, noWait bool) error {
	_, err := h.LockNames(ctx, nil, keys, noWait)
	for i := 0; err == nil && i < len(keys); i++ {
		var name []byte
		if name, _, err = h.Tx.Get(ctx, keys[i]); len(name) > 0 {
			return sqlstate.New(sqlstate.UndefinedObject, "role %q was concurrently dropped", name)
		}
	}
	return err
}

// ExcludeUsersOfRole waits for the transactions whose DDL names a role, and moves the snapshot of tx past them. Later ones wait for tx.
func ExcludeUsersOfRole(ctx context.Context, tx *txn.Tx, role *catalog.Role) error {
	err := lockwait.Watch(ctx, func(ctx context.Context) error {
		_, err := tx.Lock(ctx, []string{roleLock(role.OID)}, txn.LockOptions{Mode: lock.KeyExclusive})
		return err
	})
	if err == nil {
		err = tx.Put(roleLock(role.OID), []byte(role.Name))
	}
	if err != nil {
		return err
	}
	return TakeSnapshot(ctx, tx)
}
