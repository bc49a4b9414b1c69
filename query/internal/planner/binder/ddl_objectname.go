package binder

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// maxNameBytes is the longest name in PostgreSQL.
const maxNameBytes = 63

// generatedName joins a table name, a part such as column names, and a label such as "seq" by underscores, like
// PostgreSQL's makeObjectName: it shortens the longer of the first two until the name fits. The part may be empty.
func generatedName(table, part, label string) string {
	available := maxNameBytes - 1 - len(label)
	if part != "" {
		available--
	}
	for len(table)+len(part) > available {
		if len(table) > len(part) {
			table = table[:len(table)-1]
		} else {
			part = part[:len(part)-1]
		}
	}
	words := []string{strings.ToValidUTF8(table, ""), label}
	if part != "" {
		words = []string{words[0], strings.ToValidUTF8(part, ""), label}
	}
	return strings.Join(words, "_")
}

// freeName returns a generated name that is not taken, with a number after the label if necessary.
func freeName(table, part, label string, taken func(name string) bool) string {
	name := generatedName(table, part, label)
	for n := 1; taken(name); n++ {
		name = generatedName(table, part, label+strconv.Itoa(n))
	}
	return name
}

// nameTakenFor returns a function that reports whether a relation name is taken in the schema of t, which is being
// created or altered. The names of t, of its indexes and of the statement's new sequences are taken. Those of the
// indexes that the same ALTER TABLE drops are free.
func (b *ddlBinder) nameTakenFor(t *catalog.Table) func(name string) bool {
	oldTable := b.schema.Table(t.QualifiedName())
	return func(name string) bool {
		qualified := catalog.QualifiedName(t.Namespace, name)
		isFreed := (oldTable != nil && isIndexName(oldTable, name)) || b.dropsSequence(qualified)
		if name == t.Name || isIndexName(t, name) || (b.schema.IsNameTaken(qualified) && !isFreed) {
			return true
		}
		for i := range b.sequences {
			if b.sequences[i].Name == name {
				return true
			}
		}
		return false
	}
}

// isIndexName reports whether a name is that of an index of the table, or of its primary key.
func isIndexName(t *catalog.Table, name string) bool {
	return t.HasPrimaryKey() && name == t.KeyName() || slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == name })
}

// freeKeyName gives a new primary key without a name another one than its usual if that is taken, as after the rename of a table.
func (b *ddlBinder) freeKeyName(t *catalog.Table) {
	if t.Primary != "" || !t.HasPrimaryKey() {
		return
	}
	name := catalog.QualifiedName(t.Namespace, t.KeyName())
	if owner := b.schema.IndexedTable(name); b.schema.IsNameTaken(name) && (owner == nil || owner.Name != t.Name) {
		t.Primary = freeName(t.Name, "", "pkey", b.nameTakenFor(t))
	}
}
