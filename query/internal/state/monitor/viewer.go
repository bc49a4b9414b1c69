package monitor

import (
	"cmp"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
)

// A Viewer is a session that reads the statistics views, as far as their rows depend on it.
type Viewer struct {
	Authority *acl.Authority // nil if the node has not read the roles, so that the session has all privileges
	Databases []*catalog.Database
	FirstName string // the name of the cluster's first database
}

// The built-in roles whose members see what all sessions do, and may end them.
const (
	monitorRole = "pg_read_all_stats"
	signalRole  = "pg_signal_backend"
)

// hasPrivilegesOf reports whether the viewer has the privileges of the role with the OID login, or of a built-in role.
func (v Viewer) hasPrivilegesOf(login uint32, builtIn string) bool {
	return v.isMemberOf(builtIn) || v.Authority.Has[cmp.Or(login, catalog.FirstRole)]
}

// isMemberOf reports whether the viewer has the privileges of a built-in role.
func (v Viewer) isMemberOf(builtIn string) bool {
	a := v.Authority
	if a == nil || a.Super {
		return true
	}
	role := a.Roles.Find(builtIn)
	return role != nil && a.Has[role.OID]
}

// maySee reports whether the viewer may see the statements of a session with a login.
func (v Viewer) maySee(login uint32) bool { return v.hasPrivilegesOf(login, monitorRole) }

// databaseName returns name, or the name of the first database if a client has named none.
func (v Viewer) databaseName(name string) string { return cmp.Or(name, v.FirstName) }

// DatabaseOID returns the OID of a database as a cell of system.RowsOf: nil if no database has the name.
func (v Viewer) DatabaseOID(name string) any {
	name = v.databaseName(name)
	for _, db := range v.Databases {
		if db.Name == name {
			return system.DatabaseOID(db)
		}
	}
	return nil
}
