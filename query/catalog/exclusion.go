package catalog

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// An Exclusion makes an index that of an EXCLUDE constraint, or of a deferrable UNIQUE one. The entries are not unique: a writer searches
// them for conflicts. It is immutable.
type Exclusion struct {
	// Operators has one for each part of the key. Two rows conflict if all are true.
	Operators []string
	// IsUnique says that the constraint was declared as UNIQUE.
	IsUnique bool `json:",omitempty"`
	// Deferrable and Deferred are as for a ForeignKey.
	Deferrable, Deferred bool `json:",omitempty"`
}

// Exclusion returns the constraint that is enforced by searching an index, nil if there is none. x may be nil.
func (x *Index) Exclusion() *Exclusion {
	if x == nil || x.Form == nil {
		return nil
	}
	return x.Form.Exclusion
}

// HasExclusions reports whether an index of a table has an Exclusion.
func (t *Table) HasExclusions() bool {
	return slices.ContainsFunc(t.Indexes, func(x Index) bool { return x.Exclusion() != nil })
}

// exclusionIndex is the index number of the keys of ExclusionKey. No index has it. It equals largeValueIndex, which is harmless: these keys
// never have a value, so scans for pieces do not return them.
const exclusionIndex = 1<<16 - 1

// ExclusionKey returns a key that is the same for all rows that can conflict: those whose parts with the operator = are equal. It
// never has a value.
func (t *Table) ExclusionKey(x *Index, parts []value.Value) string {
	key := binary.BigEndian.AppendUint16(nil, x.ID)
	for i, operator := range x.Exclusion().Operators {
		if operator == "=" {
			key = row.AppendKey(key, parts[i])
		}
	}
	hash := xxhash.Sum64(key)
	return string(binary.BigEndian.AppendUint64(t.appendIndexPrefix(nil, int(hash%uint64(t.Group.Buckets)), exclusionIndex), hash))
}
