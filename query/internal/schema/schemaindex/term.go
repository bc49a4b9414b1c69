package schemaindex

import (
	"cmp"
	"strings"
)

// A Kind says what a Term means.
type Kind byte

// The kinds. Sequences have only the first four.
const (
	ID            Kind = iota // Number: the ID of the relation
	OIDBlock                  // Number: see OfOID
	Name                      // Text: its name, or the name of an index, a constraint or a trigger, without the namespace
	Namespace                 // Text: its namespace
	HashGroup                 // Number: the ID of its group, if it is sharded by hash
	References                // Text: the qualified name of the parent of a foreign key
	Parent                    // Text: the qualified name of a table from which it inherits, or of which it is a partition
	OwnsSequence              // Number: the ID of a sequence that belongs to a column
	Word                      // Number: see OfWord
	IndexConstant             // Text: a constant in an expression or the predicate of an index, without quotes
	Kinds                     // the number of kinds
)

// A Term is a property by which relations are found.
type Term struct {
	Kind   Kind
	Number uint32
	Text   string
}

// Number returns a term with a number.
func (k Kind) Number(n uint32) Term { return Term{Kind: k, Number: n} }

// Text returns a term with a string.
func (k Kind) Text(s string) Term { return Term{Kind: k, Text: s} }

// Each object has a block of OIDs. Its constraints, defaults and so on have OIDs at multiples of OIDStride from that block.
const (
	OIDsPerBlock = 1 << 10
	OIDStride    = 1 << 27
)

// OfOID returns a term of the object to which an OID belongs. A few other objects may have the term too.
func OfOID(oid uint32) Term { return OIDBlock.Number(oid % OIDStride / OIDsPerBlock) }

// OfWord returns the term for one of the storedsql.Words of a table's SQL. It is an FNV-1a hash that ignores case, so it needs no allocation,
// and a few other words may have it too.
func OfWord(word string) Term {
	hash := uint32(2166136261)
	for i := range len(word) {
		hash = (hash ^ uint32(word[i]|0x20)) * 16777619
	}
	return Word.Number(hash)
}

// Compare orders terms by kind, number and text.
func Compare(a, b Term) int {
	if order := cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Number, b.Number)); order != 0 {
		return order
	}
	return strings.Compare(a.Text, b.Text)
}
