package catalog

import "fmt"

// Keys of advisory locks. A backup includes them, but a restore omits them, as their sessions do not exist there.
const (
	advisoryKeys  = "advisory/"
	advisoryLocks = Home + advisoryKeys + "lock/"
	advisoryNodes = Home + advisoryKeys + "node/"
)

// AdvisoryLocks returns the prefix of the keys of all advisory locks of a database.
func AdvisoryLocks(database string) string { return fmt.Sprintf("%s%q/", advisoryLocks, database) }

// AdvisoryKey returns the key of an advisory lock. Locks with one and with two numbers are distinct.
func AdvisoryKey(database string, numbers ...int64) string {
	key := AdvisoryLocks(database)
	for _, n := range numbers {
		key += fmt.Sprintf("%d/", n)
	}
	return key
}

// IsAdvisoryKey reports whether a key is that of an advisory lock.
func IsAdvisoryKey(key string) bool {
	return len(key) > len(advisoryLocks) && key[:len(advisoryLocks)] == advisoryLocks
}

// AdvisoryLease returns the key of a node's lease of its advisory locks.
func AdvisoryLease(node uint64) string { return fmt.Sprintf("%s%016x", advisoryNodes, node) }
