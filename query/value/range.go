package value

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A range or a multirange is a sorted list of edges: two for each of its parts, and none if it is empty. An edge is stored as a byte for its
// infinity, its value and a byte for its side. So the bytes have PostgreSQL's order, except that a numeric is stored as text.

// An Edge is where a range begins or ends: just before or after a value, or at one of the two infinities.
type Edge struct {
	Value    Value // null at an infinity
	Infinity int   // -1, 0 or 1
	After    bool
}

// Compare orders two edges.
func (e Edge) Compare(o Edge) int {
	if e.Infinity != 0 || o.Infinity != 0 {
		return cmp.Compare(e.Infinity, o.Infinity)
	}
	return cmp.Or(Compare(e.Value, o.Value), Compare(NewBool(e.After), NewBool(o.After)))
}

// rangeTypes are in the order of their kinds, from firstRange on. Each is followed by its multirange.
var rangeTypes = [...]struct {
	prefix        string
	subtype       Kind
	oid, multiOID uint32
	low, high     string // for samples
}{
	{"int4", Int4, 3904, 4451, "-3", "2147483647"}, {"int8", Int8, 3926, 4536, "0", "5000000000"}, {"num", Numeric, 3906, 4532, "-1.50", "1e30"},
	{"date", Date, 3912, 4535, "2024-02-29", "infinity"}, {"ts", Timestamp, 3908, 4533, "-infinity", "2024-01-01 12:00"},
	{"tstz", TimestampTZ, 3910, 4534, "2024-01-01 12:00+02", "2024-07-01"},
}

func init() {
	for i, t := range rangeTypes {
		k, bounds := firstRange+Kind(2*i), t.low+","+t.high
		d := descriptor{
			info: info{
				Name: t.prefix + "range", OID: t.oid, Format: 5, Category: typeinfo.Range, Overloads: true, HasClock: t.subtype.Day(),
				Samples: []string{"empty", "(,)", "[" + bounds + ")", "(" + bounds + "]", "[" + t.low + ",]", "(," + t.low + "]", "[" + t.high + "," + t.low + "]", "[" + bounds},
			},
			layout: LayoutTexts, parse: parseRange,
			append: func(b []byte, v Value) []byte {
				return v.AppendRange(b, func(b []byte, bound Value) []byte { return bound.Append(b) })
			},
			casts: []cast{{k, k + 1, explicit, relabel}},
		}
		if t.subtype == Numeric {
			d.sortKey = func(s string) string { return encodeEdges(NewString(k, s).Edges(), appendNumberKey) }
		}
		register(k, d)
		d.Name, d.OID = t.prefix+"multirange", t.multiOID
		d.Samples = []string{"{}", "{(,)}", "{empty, [" + bounds + ")}", "{(" + t.low + ",), (," + t.low + ")}", "{,}"}
		register(k+1, d)
	}
}

// Subtype returns the kind of the bounds of a range or a multirange, and Null for other kinds.
func (k Kind) Subtype() Kind {
	if k < firstRange || k > lastRange {
		return Null
	}
	return rangeTypes[(k-firstRange)/2].subtype
}

// RangeKinds returns the range and the multirange that have the Subtype of k.
func (k Kind) RangeKinds() (single, multi Kind) {
	single = k - (k-firstRange)%2
	return single, single + 1
}

// IsMultirange reports whether the kind is that of a multirange.
func (k Kind) IsMultirange() bool { return k.Subtype() != Null && (k-firstRange)%2 == 1 }

// NewRange returns the union of some pairs of edges, in canonical form. That must be contiguous unless k is a multirange.
func NewRange(k Kind, edges ...Edge) (_ Value, err error) {
	var parts [][2]Edge
	for pair := range slices.Chunk(edges, 2) {
		part := [2]Edge(pair)
		if part[0].Infinity == 0 && part[1].Infinity == 0 && Compare(part[0].Value, part[1].Value) > 0 {
			return Value{}, sqlstate.New(dataException, "range lower bound must be less than or equal to range upper bound")
		}
		for i := 0; i < 2 && pair[0].Compare(pair[1]) < 0; i++ {
			if part[i], err = part[i].canonical(); err != nil {
				return Value{}, err
			}
		}
		if part[0].Compare(part[1]) < 0 {
			parts = append(parts, part)
		}
	}
	slices.SortStableFunc(parts, func(a, b [2]Edge) int { return a[0].Compare(b[0]) })
	var merged []Edge
	for _, part := range parts {
		if last := len(merged) - 1; last < 0 || merged[last].Compare(part[0]) < 0 {
			merged = append(merged, part[:]...)
		} else if merged[last].Compare(part[1]) <= 0 {
			merged[last] = part[1]
		}
	}
	if len(merged) > 2 && !k.IsMultirange() {
		return Value{}, sqlstate.New(dataException, "result of range union or difference would not be contiguous")
	}
	return NewString(k, encodeEdges(merged, func(b []byte, v Value) []byte { return append(v.Append(b), 0) })), nil
}

const dataException sqlstate.Code = "22000"

// canonical turns an edge after an integer or a date into the one before the next.
func (e Edge) canonical() (_ Edge, err error) {
	switch k := e.Value.kind; {
	case e.After && k.Integer():
		e.After = false
		e.Value, err = Calculate(Add, e.Value, NewInt(k, 1))
	case e.After && k == Date && !e.Value.Infinite():
		e.After = false
		e.Value, err = Calculate(Add, e.Value, NewInt(Int4, 1))
	}
	return e, err
}

func encodeEdges(edges []Edge, appendNumber func([]byte, Value) []byte) string {
	var b []byte
	for _, e := range edges {
		b = append(b, byte(e.Infinity+2))
		switch {
		case e.Infinity != 0:
			continue
		case e.Value.kind == Numeric:
			b = appendNumber(b, e.Value)
		default:
			b = binary.BigEndian.AppendUint64(b, uint64(e.Value.n)^1<<63)
		}
		b = append(b, byte(NewBool(e.After).n))
	}
	return string(b)
}

// appendNumberKey appends bytes that sort like a numeric, and are no prefix of those of another.
func appendNumberKey(b []byte, v Value) []byte {
	if !v.Finite() {
		return append(b, byte(slices.Index(numberClasses, v.s)))
	}
	number, _ := jsonb.Parse(v.String()) // never fails
	return number.AppendKey(append(b, 1))
}

// numberClasses are in their order. The empty one has the finite numbers.
var numberClasses = []string{"-Infinity", "", "Infinity", "NaN"}

// cutNumber decodes the numeric of an edge: a text, or the result of appendNumberKey in a range from an index.
func cutNumber(s string) (v Value, rest string) {
	var text string
	switch class := int(s[0]); {
	case class >= len(numberClasses):
		text, rest, _ = strings.Cut(s, "\x00")
	case numberClasses[class] != "":
		text, rest = numberClasses[class], s[1:]
	default:
		number, after, _ := jsonb.DecodeKey(s[1:])
		text, rest = NewJSONB(number).String(), after
	}
	v, _ = parse(text, Numeric) // never fails
	return v, rest
}

// Edges returns the edges of a range or a multirange.
func (v Value) Edges() (edges []Edge) {
	for rest, subtype := v.s, v.kind.Subtype(); rest != ""; rest = rest[1:] {
		e := Edge{Infinity: int(rest[0]) - 2}
		switch {
		case e.Infinity != 0:
		case subtype == Numeric:
			e.Value, rest = cutNumber(rest[1:])
		default:
			e.Value = NewInt(subtype, int64(binary.BigEndian.Uint64([]byte(rest[1:9]))^1<<63))
			rest = rest[9:]
		}
		e.After = e.Infinity == 0 && rest[0] == 1
		edges = append(edges, e)
	}
	return edges
}

// IsRangeKey reports whether s has the form of a SortKey of a range or a multirange of kind k, so that Edges can read it. It does not
// check the order of the edges.
func IsRangeKey(k Kind, s string) bool {
	edges := 0
	for ; s != ""; edges++ {
		infinity := int(s[0]) - 2
		s = s[1:]
		if infinity == -1 || infinity == 1 {
			continue
		}
		size := boundKeyBytes(k.Subtype(), s)
		if infinity != 0 || size == 0 || len(s) <= size || s[size] > 1 {
			return false
		}
		s = s[size+1:]
	}
	return edges%2 == 0 && (edges <= 2 || k.IsMultirange())
}

// boundKeyBytes returns the size of the bound with which s begins in a SortKey, 0 if that is a malformed numeric.
func boundKeyBytes(subtype Kind, s string) int {
	switch {
	case subtype != Numeric:
		return 8
	case s == "" || int(s[0]) >= len(numberClasses):
		return 0
	case numberClasses[s[0]] != "":
		return 1
	}
	number, rest, ok := jsonb.DecodeKey(s[1:])
	if !ok || number.Type() != jsonb.Number {
		return 0
	}
	return len(s) - len(rest)
}

// AppendRange appends a range or a multirange in text format. bound appends a value.
func (v Value) AppendRange(b []byte, bound func([]byte, Value) []byte) []byte {
	if v.kind.IsMultirange() {
		b = append(b, '{')
	} else if v.s == "" {
		return append(b, "empty"...)
	}
	for i, e := range v.Edges() {
		isUpper := i%2 == 1
		includes := NewBool(e.Infinity == 0 && e.After == isUpper).n
		if i > 0 {
			b = append(b, ',')
		}
		if !isUpper {
			b = append(b, "(["[includes])
		}
		if e.Infinity == 0 {
			b = quoteField(bound(b, e.Value), len(b))
		}
		if isUpper {
			b = append(b, ")]"[includes])
		}
	}
	if v.kind.IsMultirange() {
		b = append(b, '}')
	}
	return b
}

// A rangeParser reads the text of a range or a multirange.
type rangeParser struct {
	rest  string
	edges []Edge // with the texts of their values
}

// skip reads white space, and then a word if that follows.
func (p *rangeParser) skip(word string) bool {
	p.rest = strings.TrimLeft(p.rest, " \t\n\v\f\r")
	found := strings.EqualFold(p.rest[:min(len(word), len(p.rest))], word)
	if found {
		p.rest = p.rest[len(word):]
	}
	return found
}

func (p *rangeParser) readEdge(infinity int) Edge {
	text, rest := cutField(p.rest, ",)]")
	if len(rest) == len(p.rest) {
		return Edge{Infinity: infinity}
	}
	p.rest = rest
	return Edge{Value: NewText(text)}
}

func (p *rangeParser) readRange() bool {
	excludes := p.skip("(")
	if !excludes && !p.skip("[") {
		return p.skip("empty")
	}
	lower := p.readEdge(-1)
	if !p.skip(",") {
		return false
	}
	upper := p.readEdge(1)
	lower.After, upper.After = excludes, p.skip("]")
	p.edges = append(p.edges, lower, upper)
	return upper.After || p.skip(")")
}

func (p *rangeParser) readMultirange() bool {
	if !p.skip("{") {
		return false
	}
	for first := true; !p.skip("}"); first = false {
		if (!first && !p.skip(",")) || !p.readRange() {
			return false
		}
	}
	return true
}

func parseRange(text string, k Kind, in Locale) (_ Value, err error) {
	p := rangeParser{rest: text}
	read, what := p.readRange, "range"
	if k.IsMultirange() {
		read, what = p.readMultirange, "multirange"
	}
	if !read() || strings.TrimSpace(p.rest) != "" {
		return Value{}, sqlstate.New(sqlstate.InvalidText, "malformed %s literal: %q", what, text)
	}
	for i, e := range p.edges {
		if e.Infinity == 0 {
			if p.edges[i].Value, err = ParseIn(e.Value.s, Type{Kind: k.Subtype()}, in); err != nil {
				return Value{}, err
			}
		}
	}
	return NewRange(k, p.edges...)
}
