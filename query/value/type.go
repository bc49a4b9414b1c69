package value

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Kind is a data type without length, precision or scale.
type Kind uint8

// The kinds. Numeric ones are in the order of implicit conversion.
const (
	// Null is the kind of null, and of a quoted literal whose type is not determined yet.
	Null Kind = iota
	Bool
	Int2
	Int4
	Int8
	Numeric
	Float8
	Text
	Bytea
	Date
	Timestamp
	Interval
	// TimestampTZ is a timestamp with time zone, which is written in UTC except by AppendIn.
	TimestampTZ
	UUID
	// Float4 is a real. Float returns a float64 with its value.
	Float4
	// Time is a time of day, in microseconds since midnight.
	Time
	// JSON is a json, whose text is kept as it was written.
	JSON
	JSONB
	// Array is an array of any type. The Element of the [Type] identifies it.
	Array
	Inet
	CIDR
	// Enum is a value of a type that CREATE TYPE ... AS ENUM has made. The [Type] identifies it.
	Enum
	Bit
	VarBit
	TSVector
	TSQuery
	// Record is a row as a value, of a composite type or anonymous. The [Type] has its fields.
	Record
	// Char is a bpchar: a string whose trailing blanks are written but not compared. A char(n), whose length determines them, has
	// the kind Text instead: see Type.Fixed.
	Char
	// CIText is a citext: a string that compares in lower case.
	CIText
	HStore
	LTree
	LQuery
	LTextQuery
	// TimeTZ is a time with time zone.
	TimeTZ
	MACAddr
	Money
	Point
	XML

	// Each range type and each multirange type has a kind: see rangeTypes.
	firstRange
	lastRange = firstRange + 11
	kindCount = lastRange + 1
)

// Reference is the kind of a string that stands for a large value which a change of its row has not read. No type has it, it is not Known, and no
// expression accepts it.
const Reference Kind = 255

// Known reports whether the kind exists.
func (k Kind) Known() bool { return k < kindCount }

// String returns the name of the type as in PostgreSQL's messages.
func (k Kind) String() string {
	if !k.Known() {
		return fmt.Sprintf("kind %d", uint8(k))
	}
	return descriptors[k].SQL
}

// Integer reports whether the kind is an integer type.
func (k Kind) Integer() bool { return k >= Int2 && k <= Int8 }

// Number reports whether the kind is a numeric type.
func (k Kind) Number() bool { return k >= Int2 && k <= Float8 || k == Float4 }

// Widens reports whether both kinds are numbers, and k is implicitly converted to the wider kind to.
func (k Kind) Widens(to Kind) bool {
	switch {
	case !k.Number() || !to.Number():
		return false
	case k == Float4 || to == Float4: // which is between numeric and double precision
		return k < Float8 && to == Float4 || to == Float8
	}
	return k < to
}

// Day reports whether the kind is a date or a timestamp.
func (k Kind) Day() bool { return k == Date || k == Timestamp || k == TimestampTZ }

// A Type is a kind with the modifiers of a column, and with the domain and the collation of an expression.
type Type struct {
	Kind Kind
	// Fixed says that the type is a char whose values lack their trailing blanks, so that they compare as texts. Size restores
	// the blanks, which elements of arrays and fields of records always have.
	Fixed bool
	// Element is the kind of the elements of an Array. The other fields are then those of the elements' type.
	Element Kind `json:",omitempty"`
	// Collation is that of a string, or of the strings in an array.
	Collation Collation `json:",omitempty" wire:"optional"`
	// Size is the length of a char or varchar in characters, that of a bit string, or the precision of a numeric. 0: the limits of the kind. For a
	// timestamp or an interval it is one more than the digits of its seconds: see Precise.
	Size int32
	// Scale is the number of digits after the decimal point of a numeric with a Size; a negative one rounds before the
	// point. For a text without a Size, 1 means varchar: see Varchar. For an interval with a Size it has the bits of its fields.
	Scale int32
	// OID is PostgreSQL's OID of types that package system represents by another kind, and of enums and records. 0: the OID of
	// Kind.
	OID uint32 `json:",omitempty"`
	// Domain is the OID of a domain. The other fields describe its base type, or an array of that. 0: none.
	Domain uint32 `json:",omitempty" wire:"optional"`
	// Definition has the name and the labels of an Enum, the name and the fields of a Record, or the name of an extension's type.
	// Its key is that in stored catalogs and backups.
	Definition Definition `json:"Enum,omitempty"`
}

// A Collation identifies the collation of an expression, and how it was derived. 0 is the default.
type Collation uint8

// Base returns the type without its domain and its collation. These decide which checks and functions a plan has, but no
// value depends on them.
func (t Type) Base() Type {
	t.Domain, t.Collation = 0, 0
	return t
}

// ArrayOf returns the type of arrays with elements of type t. An array of arrays is an array.
func ArrayOf(t Type) Type {
	if t.Kind != Array {
		t.Kind, t.Element, t.Domain = Array, t.Kind, 0
	}
	return t
}

// Bare returns the type without length, precision and scale, and without an OID that only the system catalog needs.
func (t Type) Bare() Type {
	b := Type{Kind: t.Kind, Element: t.Element}
	if t.Definition != "" {
		b.OID, b.Definition = t.OID, t.Definition
	}
	return b
}

// ElementType returns the type of the elements of an array type.
func (t Type) ElementType() Type {
	t.Kind, t.Element, t.Domain = t.Element, Null, 0
	return t
}

// Varchar is the type of a varchar without a length. Its values are texts; only comparisons with char treat
// it differently.
var Varchar = Type{Kind: Text, Scale: 1}

// Varying reports whether the type is a varchar.
func (t Type) Varying() bool { return t.Kind == Text && !t.Fixed && (t.Size > 0 || t.Scale > 0) }

// MaxPrecision is the largest number of fractional digits in the seconds of a time or timestamp.
const MaxPrecision = 6

// Precise returns the type time(digits), timestamp(digits) or timestamptz(digits).
func Precise(k Kind, digits int32) Type { return Type{Kind: k, Size: digits + 1} }

// Precision returns the number of fractional digits in the seconds of a time or timestamp, and false for a type without
// this modifier.
func (t Type) Precision() (digits int32, ok bool) {
	return t.Size - 1, t.Size > 0 && t.Kind.Info().HasPrecision
}

func (t Type) String() string {
	digits, precise := t.Precision()
	switch {
	case t.Kind == Array && t.Element != Null:
		return t.ElementType().String() + "[]"
	case t.Definition != "":
		_, name := t.Definition.Name()
		return name
	case t.Size == 0:
		return t.Kind.String()
	case t.Kind == Interval:
		return t.intervalName()
	case t.Kind.BitString():
		return fmt.Sprintf("%v(%d)", t.Kind, t.Size)
	case precise:
		name, rest, _ := strings.Cut(t.Kind.String(), " ")
		return fmt.Sprintf("%s(%d) %s", name, digits, rest)
	case t.Fixed, t.Kind == Char:
		return fmt.Sprintf("character(%d)", t.Size)
	case t.Kind == Text:
		return fmt.Sprintf("character varying(%d)", t.Size)
	}
	return fmt.Sprintf("%v(%d,%d)", t.Kind, t.Size, t.Scale)
}

// maxDeclaredDigits bounds the precision and the scale of the type numeric(p, s).
const maxDeclaredDigits = 1000

// Check returns an error if no column can have the type.
func (t Type) Check() error {
	if t.Kind == Array {
		t = t.ElementType()
	}
	switch {
	case t.Kind == Numeric && (t.Size < 0 || t.Size > maxDeclaredDigits):
		return sqlstate.New(sqlstate.InvalidParameterValue, "NUMERIC precision %d must be between 1 and %d", t.Size, maxDeclaredDigits)
	case t.Kind == Numeric && (t.Scale < -maxDeclaredDigits || t.Scale > maxDeclaredDigits):
		return sqlstate.New(sqlstate.InvalidParameterValue, "NUMERIC scale %d must be between %d and %d", t.Scale, -maxDeclaredDigits, maxDeclaredDigits)
	case t.Kind == Text && t.Size < 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "length for type varchar must be at least 1")
	case t.Kind.BitString() && (t.Size < 0 || t.Size > MaxBits):
		return sqlstate.New(sqlstate.InvalidParameterValue, "length for type %v must be between 1 and %d", t.Kind, MaxBits)
	}
	return nil
}
