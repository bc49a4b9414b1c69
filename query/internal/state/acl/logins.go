package acl

import (
	"sync"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// Logins counts the sessions of each role on this node, for connection limits.
type Logins struct {
	mu    sync.Mutex
	count map[uint32]int // guarded by mu; by OID
}

// TryAdd counts a new session of a role. It returns false instead if that exceeds the role's connection limit.
func (r *Logins) TryAdd(role *catalog.Role) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if role.Connections != nil && r.count[role.OID] >= *role.Connections && !role.Superuser {
		return false
	}
	if r.count == nil {
		r.count = map[uint32]int{}
	}
	r.count[role.OID]++
	return true
}

// Remove subtracts a session of the role with an OID. It does nothing for 0.
func (r *Logins) Remove(role uint32) {
	if role == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count[role]--; r.count[role] == 0 {
		delete(r.count, role)
	}
}

// Forever is the VALID UNTIL of a password that never expires.
const Forever = "infinity"
