package value

import (
	"cmp"
	"iter"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A new type is a constant at the end of the kinds, and a file that registers its descriptor. Numbers, strings, dates and containers
// register only their description: the switches of this package handle them without an indirect call.

type info = typeinfo.Info

// A descriptor implements a kind.
type descriptor struct {
	info
	layout Layout
	// isInexact says that equal values can have different bytes.
	isInexact bool
	// sortKey returns the bytes by which a value of LayoutTexts compares; nil: its own. They must be those of an equal value,
	// because conditions are applied to the keys of indexes.
	sortKey func(s string) string

	// parse gets valid UTF-8. A nil append writes the value's bytes.
	parse  func(text string, k Kind, in Locale) (Value, error)
	append func(b []byte, v Value) []byte
	// send and receive implement the binary format. receive gets info.BinaryBytes, if that is set.
	send    func(b []byte, v Value) []byte
	receive func(data []byte, k Kind) (Value, error)
	// modify applies the modifier of a type.
	modify func(v Value, t Type) (Value, error)
	// casts are those from and to the kind, apart from the conversions through text that all kinds have.
	casts []cast
}

// A castContext says where a cast applies. Each context includes the earlier ones.
type castContext byte

const (
	explicit castContext = iota + 1
	assignment
	implicit
)

type cast struct {
	from, to Kind
	context  castContext
	convert  func(v Value, to Kind) (Value, error)
}

var (
	descriptors [kindCount]descriptor
	casts       [kindCount][kindCount]*cast
	noCast      cast
)

func register(k Kind, d descriptor) {
	d.SQL = cmp.Or(d.SQL, d.Name)
	descriptors[k] = d
	layouts[k] = d.layout
	inexact[k] = d.isInexact || d.sortKey != nil || (d.layout != LayoutInts && d.layout != LayoutTexts)
	for i := range d.casts {
		casts[d.casts[i].from][d.casts[i].to] = &d.casts[i]
	}
}

func init() {
	const number, datetime = typeinfo.Numeric, typeinfo.DateTime
	for k, d := range map[Kind]descriptor{
		Null:    {info: info{SQL: "unknown", OID: 25}},
		Bool:    {info: info{Name: "bool", SQL: "boolean", OID: 16, Preferred: true, Class: 10003, Family: 424}},
		Int2:    {info: info{Name: "int2", SQL: "smallint", OID: 21, Category: number, Class: 1979, Family: 1976}},
		Int4:    {info: info{Name: "int4", SQL: "integer", OID: 23, Category: number, Class: 1978, Family: 1976}},
		Int8:    {info: info{Name: "int8", SQL: "bigint", OID: 20, Category: number, Class: 3124, Family: 1976}},
		Numeric: {info: info{Name: "numeric", OID: 1700, Category: number, Class: 3125, Family: 1988}, layout: LayoutDecimals},
		Float4:  {info: info{Name: "float4", SQL: "real", OID: 700, Category: number, Class: 10012, Family: 1970}, layout: LayoutFloats},
		Float8:  {info: info{Name: "float8", SQL: "double precision", OID: 701, Category: number, Preferred: true, Class: 3123, Family: 1970}, layout: LayoutFloats},
		Text:    {info: info{Name: "text", OID: 25, Category: typeinfo.String, Preferred: true, Class: 3126, Family: 1994}, layout: LayoutTexts},
		Char:    {info: info{Name: "bpchar", SQL: "character", OID: 1042, Category: typeinfo.String, Class: 10004, Family: 426}, layout: LayoutTexts, sortKey: trimBlanks},
		Bytea:   {info: info{Name: "bytea", OID: 17, Class: 10006, Family: 428}, layout: LayoutTexts},
		UUID:    {info: info{Name: "uuid", OID: 2950, Class: 10065, Family: 2968}, layout: LayoutTexts},
		Date:    {info: info{Name: "date", OID: 1082, Category: datetime, HasClock: true, Class: 3122, Family: 434}},
		Time:    {info: info{Name: "time", SQL: "time without time zone", OID: 1083, Category: datetime, HasClock: true, HasPrecision: true, Class: 10038, Family: 1996}},
		Timestamp: {info: info{
			Name: "timestamp", SQL: "timestamp without time zone", OID: 1114, Category: datetime, HasClock: true, HasPrecision: true, Class: 3128, Family: 434,
		}},
		TimestampTZ: {info: info{
			Name: "timestamptz", SQL: "timestamp with time zone", OID: 1184, Category: datetime, Preferred: true, HasClock: true, HasPrecision: true, Class: 3127, Family: 434,
		}},
		Interval: {info: info{Name: "interval", OID: 1186, Preferred: true, Class: 10022, Family: 1982}, layout: LayoutPeriods, modify: restrictInterval},
		Array:    {info: info{SQL: "array", OID: 2277, Class: 10000, Family: 397}, layout: LayoutTexts, isInexact: true},
		Enum:     {info: info{SQL: "enum", OID: 3500, Class: 10069, Family: 3522}, layout: LayoutTexts, send: sendText},
		Record:   {info: info{SQL: "record", OID: RecordOID}, layout: LayoutTexts, isInexact: true},
	} {
		register(k, d)
	}
}

// Kinds returns all kinds but Null.
func Kinds() iter.Seq[Kind] {
	return func(yield func(Kind) bool) {
		for k := Null + 1; k < kindCount; k++ {
			if !yield(k) {
				return
			}
		}
	}
}

// Info describes the kind to the other packages of this module. The result must not be changed.
func (k Kind) Info() *typeinfo.Info { return &k.descriptor().info }

func (k Kind) descriptor() *descriptor {
	if !k.Known() {
		k = Null
	}
	return &descriptors[k]
}

// castBetween returns a registered cast, or one without a context.
func castBetween(from, to Kind) *cast {
	if from.Known() && to.Known() && casts[from][to] != nil {
		return casts[from][to]
	}
	return &noCast
}

// SortKey returns the bytes by which a scalar of LayoutTexts compares, unless it is a jsonb.
func (v Value) SortKey() string {
	if inexact[v.kind] && descriptors[v.kind].sortKey != nil {
		return descriptors[v.kind].sortKey(v.s)
	}
	return v.s
}

// Send appends a value in PostgreSQL's binary format. It does not support numbers, strings, dates and containers.
func (v Value) Send(b []byte) ([]byte, error) {
	if send := v.kind.descriptor().send; send != nil {
		return send(b, v), nil
	}
	return nil, errNoBinaryFormat(v.kind)
}

// Receive is the reverse of [Value.Send].
func Receive(data []byte, k Kind) (Value, error) {
	switch d := k.descriptor(); {
	case d.receive == nil:
		return Value{}, errNoBinaryFormat(k)
	case d.BinaryBytes > 0 && len(data) != d.BinaryBytes:
		return Value{}, sqlstate.New(sqlstate.InvalidBinary, "incorrect binary data format: %d bytes for type %v, expected %d", len(data), k, d.BinaryBytes)
	default:
		return d.receive(data, k)
	}
}

func errNoBinaryFormat(k Kind) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "type %v is not supported in binary", k).With("", "Use the text format, or cast from or to text.")
}

// The functions below are parts of several descriptors.

func relabel(v Value, to Kind) (Value, error)         { return NewString(to, v.s), nil }
func sendBytes(b []byte, v Value) []byte              { return append(b, v.s...) }
func receiveBytes(data []byte, k Kind) (Value, error) { return NewString(k, string(data)), nil }
func sendText(b []byte, v Value) []byte               { return v.Append(b) }
func receiveText(data []byte, k Kind) (Value, error)  { return parse(string(data), k) }

// textVersion is the first byte of the binary formats in which the text follows it.
const textVersion = 1

func sendVersionedText(b []byte, v Value) []byte { return v.Append(append(b, textVersion)) }

func receiveVersionedText(data []byte, k Kind) (Value, error) {
	if len(data) == 0 || data[0] != textVersion {
		return Value{}, sqlstate.New(sqlstate.InvalidBinary, "unsupported %v version number", k)
	}
	return receiveText(data[1:], k)
}
