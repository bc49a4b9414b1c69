package jsonb

import (
	"encoding/binary"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/nesting"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// MaxBytes is the size up to which a document can be encoded.
const MaxBytes = 64 << 20

// A Node is a document that is being built.
type Node struct {
	text    string // of a scalar, or the whole encoding
	members []Member
	packed  *packedElements // of an array, before members; may be nil
	size    int             // of the encoding
	typ     Type
	width   uint8 // the binary logarithm of the width of integers
	encoded bool  // text is the whole encoding
}

// A Member is a member of an object, or an element of an array, whose key is empty.
type Member struct {
	Key   string
	Value Node
}

// packedElements are elements of an array in their encoding, which is a small fraction of their memory as a Member each.
type packedElements struct {
	data []byte
	ends []uint32
}

func (p *packedElements) add(list []Member) {
	for i := range list {
		p.data = list[i].Value.append(p.data)
		p.ends = append(p.ends, uint32(len(p.data)))
	}
}

// Scalar returns a node without text: Null, False or True.
func Scalar(t Type) Node { return Node{typ: t, size: 1} }

// Bool returns True or False.
func Bool(b bool) Node {
	if b {
		return Scalar(True)
	}
	return Scalar(False)
}

// StringOf returns a string. It must be valid UTF-8.
func StringOf(s string) Node { return Node{typ: String, text: s, size: 1 + len(s)} }

// NumberOf returns a number from its text as PostgreSQL writes a numeric.
func NumberOf(text string) Node { return Node{typ: Number, text: text, size: 1 + len(text)} }

// Node returns the document as a part of another one.
func (d Doc) Node() Node { return Node{text: string(d), typ: d.Type(), size: len(d), encoded: true} }

// ArrayOf returns an array, which retains the list.
func ArrayOf(list []Member) Node { return arrayAfter(nil, list) }

// arrayAfter is ArrayOf for an array that begins with packed elements, unless these are nil.
func arrayAfter(packed *packedElements, list []Member) Node {
	n := Node{typ: Array, members: list, packed: packed}
	size, length := 0, len(list)
	if packed != nil {
		size, length = len(packed.data), length+len(packed.ends)
	}
	for i := range list {
		size += list[i].Value.size
	}
	n.setSize(1+length, length, size, size)
	return n
}

// ObjectOf returns an object. It sorts the list and retains it. Of duplicate keys it keeps the last one.
func ObjectOf(list []Member) Node {
	list = sortMembers(list)
	keys, values := 0, 0
	for i := range list {
		keys += len(list[i].Key)
		values += list[i].Value.size
	}
	n := Node{typ: Object, members: list}
	n.setSize(1+2*len(list), len(list), max(keys, values), keys+values)
	return n
}

// setSize sets the width of a container's header integers, and the size of its encoding. The header has the number of members
// (length) and offsets up to end. integers is how many integers there are, and data the total size of keys and values.
func (n *Node) setSize(integers, length, end, data int) {
	switch most := max(length, end); {
	case most > 1<<16-1:
		n.width = 2
	case most > 1<<8-1:
		n.width = 1
	}
	n.size = 1 + integers<<n.width + data
}

// sortMembers sorts members by their keys. Of duplicate keys it keeps the last one.
func sortMembers(list []Member) []Member {
	sorted := true
	for i := 1; i < len(list) && sorted; i++ {
		sorted = compareKeys(list[i-1].Key, list[i].Key) < 0
	}
	if sorted {
		return list
	}
	slices.SortStableFunc(list, func(a, b Member) int { return compareKeys(a.Key, b.Key) })
	kept := list[:0]
	for i := range list {
		if i+1 == len(list) || list[i].Key != list[i+1].Key {
			kept = append(kept, list[i])
		}
	}
	return kept
}

// Encode returns the encoded document. It fails if that exceeds MaxBytes, or is nested too deeply: the methods of Doc recurse.
func (n *Node) Encode() (Doc, error) {
	d, err := n.encode()
	if err == nil && !n.encoded && d.deeperThan(nesting.JSON.Levels) {
		return "", nesting.JSON.Exceeded()
	}
	return d, err
}

// List returns an array that only carries documents to a caller that takes it apart again. So it does not count as a level.
func List(documents []Doc) (Doc, error) {
	n := ArrayOf(Elements(documents))
	return n.encode()
}

// Elements returns documents as the elements of an array.
func Elements(documents []Doc) []Member {
	members := make([]Member, len(documents))
	for i, d := range documents {
		members[i].Value = d.Node()
	}
	return members
}

// levelBytes is the least size of a container around another one: its type, its length and one offset.
const levelBytes = 3

// deeperThan reports whether containers are nested more than some levels deep. It only enters those that are large enough.
func (d Doc) deeperThan(levels int) bool {
	if !d.IsContainer() || len(d) <= levelBytes*levels {
		return false
	}
	for i := 0; i < d.Len() && levels > 0; i++ {
		if d.Value(i).deeperThan(levels - 1) {
			return true
		}
	}
	return levels == 0
}

func errTooLarge(bytes int) error {
	return sqlstate.New(sqlstate.ProgramLimit, "jsonb is too large: %d bytes", bytes).With("A jsonb value can be at most 67108864 bytes long.", "")
}

// encode is Encode for a node whose depth has been checked.
func (n *Node) encode() (Doc, error) {
	if n.encoded {
		return Doc(n.text), nil
	}
	if n.size > MaxBytes {
		return "", errTooLarge(n.size)
	}
	return Doc(n.append(make([]byte, 0, n.size))), nil
}

// append appends the encoding of the node.
func (n *Node) append(b []byte) []byte {
	if n.encoded {
		return append(b, n.text...)
	}
	b = append(b, byte(n.typ)|n.width<<widthBits)
	if n.typ != Array && n.typ != Object {
		return append(b, n.text...)
	}
	var packed packedElements
	if n.packed != nil {
		packed = *n.packed
	}
	b = n.appendInt(b, len(packed.ends)+len(n.members))
	if n.typ == Object {
		end := 0
		for i := range n.members {
			end += len(n.members[i].Key)
			b = n.appendInt(b, end)
		}
	}
	for _, end := range packed.ends {
		b = n.appendInt(b, int(end))
	}
	end := len(packed.data)
	for i := range n.members {
		end += n.members[i].Value.size
		b = n.appendInt(b, end)
	}
	b = append(b, packed.data...)
	for i := range n.members {
		b = append(b, n.members[i].Key...)
	}
	for i := range n.members {
		b = n.members[i].Value.append(b)
	}
	return b
}

// appendInt appends an integer of the header, in the node's width.
func (n *Node) appendInt(b []byte, i int) []byte {
	switch n.width {
	case 0:
		return append(b, byte(i))
	case 1:
		return binary.LittleEndian.AppendUint16(b, uint16(i))
	}
	return binary.LittleEndian.AppendUint32(b, uint32(i))
}
