package catalog

import (
	"errors"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A table has two version keys, and its definition says which one its writers hold. Most changes write both, and so abort all writers.
// AlterInSteps switches to the other key instead. The writers of two definitions can then commit, until AbortOldWriters writes the key of
// the older one. So at most two are in use at a time, as in F1.

// tableVersionKeys begin the keys of which HoldTableVersion holds one for each table. They never have a value: a change
// writes a tombstone.
const tableVersionKeys = Home + "form/"

// tableVersionKey returns the key that HoldTableVersion holds for t.
func tableVersionKey(t *Table) string { return versionKeyOf(t, t.SecondVersionKey) }

// versionKeyOf returns one of the two version keys of a table. The first one is a prefix of the second.
func versionKeyOf(t *Table, second bool) string {
	const suffix = "/2"
	key := t.versionKey
	if key == "" {
		key = fmt.Sprintf(tableVersionKeys+"%08x"+suffix, t.ID)
	}
	if second {
		return key
	}
	return key[:len(key)-len(suffix)]
}

// LockKey returns the key of the table's lock, which stays the same when the table is renamed or rewritten. It is empty for a temporary
// table, which needs none.
func (t *Table) LockKey() string { return t.lockKey }

// lockKeys follows the prefix of a database in the LockKey of its tables.
const lockKeys = "lock/"

func (r *Root) lockKeyOf(namespace string, number uint32) string {
	if IsTemporary(namespace) {
		return ""
	}
	return r.prefix + lockKeys + string(fmt.Appendf(make([]byte, 0, 8), "%08x", number))
}

// AreLocksOfTwoDatabases reports whether two keys are the locks of tables in different databases.
func AreLocksOfTwoDatabases(a, b string) bool {
	const numberBytes = 8
	a, b = a[:max(len(a)-numberBytes, 0)], b[:max(len(b)-numberBytes, 0)]
	return a != b && strings.HasSuffix(a, lockKeys) && strings.HasSuffix(b, lockKeys)
}

// HoldTableVersion makes a transaction that depends on the rows of a table fail if the table gets another ID or definition
// before it commits.
func HoldTableVersion(tx *txn.Tx, t *Table) error { return tx.Hold(tableVersionKey(t)) }

// HoldTablesSince makes a transaction fail if a table definition of the database, or the ID of one of the tables,
// changes between since and its commit. It replaces Root.Load and HoldTableVersion at txn.ReadCommitted, where
// definitions may have been read earlier.
func (r *Root) HoldTablesSince(tx *txn.Tx, tables []*Table, since hlc.Timestamp) error {
	err := tx.HoldSince(r.definitionsKey, since)
	for _, t := range tables {
		err = errors.Join(err, tx.HoldSince(tableVersionKey(t), since))
	}
	return err
}

// HoldTablesVouched replaces Root.Load and HoldTableVersion for a transaction whose schema comes from a lease.
func (r *Root) HoldTablesVouched(tx *txn.Tx, tables []*Table, lease txn.Voucher) error {
	err := tx.HoldVouched(r.definitionsKey, lease)
	for i := 0; i < len(tables) && err == nil; i++ {
		err = tx.HoldVouched(tableVersionKey(tables[i]), lease)
	}
	return err
}

// outdatedKey is deleted by a change of an existing definition. No transaction holds it.
const outdatedKey = "outdated"

// ChangesDefinitions reports whether a transaction has changed an existing definition, so that all leases of the schema must end before it
// commits.
func (r *Root) ChangesDefinitions(tx *txn.Tx) bool {
	return tx.Wrote(r.definitionsKey, r.definitionsKey+"\x00") || tx.Wrote(r.prefix+outdatedKey, r.prefix+outdatedKey+"\x00")
}

// ChangeTableVersion aborts the transactions that have called HoldTableVersion for a table.
func ChangeTableVersion(tx *txn.Tx, t *Table) error {
	return errors.Join(tx.Delete(versionKeyOf(t, false)), tx.Delete(versionKeyOf(t, true))) // t may be older than an AlterInSteps
}

// AlterSparingWriters is Alter for a change on which no writer depends, such as that of a comment. It aborts none.
func (s *Schema) AlterSparingWriters(tx *txn.Tx, t *Table) (next *Schema, err error) {
	next = s.nextVersion()
	return next, errors.Join(next.invalidateLoadedSchemas(tx, t.Namespace), next.putTable(tx, t))
}

// AlterInSteps is AlterSparingWriters for a change that is complete only after AbortOldWriters. t must be a copy. It aborts the writers
// that an earlier call has spared.
func (s *Schema) AlterInSteps(tx *txn.Tx, t *Table) (next *Schema, err error) {
	if err := s.AbortOldWriters(tx, t); err != nil {
		return nil, err
	}
	t.SecondVersionKey = !t.SecondVersionKey
	return s.AlterSparingWriters(tx, t)
}

// AbortOldWriters aborts the writers of a table that use the definition before its last AlterInSteps.
func (s *Schema) AbortOldWriters(tx *txn.Tx, t *Table) error {
	return errors.Join(s.invalidateLoadedSchemas(tx, t.Namespace), tx.Delete(versionKeyOf(t, !t.SecondVersionKey)))
}
