package function

import "github.com/phantomdb/phantomdb/query/value"

// MaxSeries is the maximum length of a series that older nodes generate.
//
// Deprecated: Series have no maximum length.
const MaxSeries = 1_664

// The names of functions for arrays that were texts.
//
// Deprecated: Use [ArrayOf], [ElementOf] and [AnyTest].
const (
	ListOf  = "list of"
	ListIn  = "list in"
	IsAny   = "is any"
	Element = "element"
	Item    = "item"
	Step    = "step"

	JoinLists = "join lists"
)

// Elements parses an array or a vector that is a text.
//
// Deprecated: Use the method Elements of a [value.Value].
func Elements(list string) (all []value.Value, first int64, err error) { return legacyElements(list) }

// List writes values as the text of an array.
//
// Deprecated: Use [value.NewArray].
func List(a []value.Value) (value.Value, error) { return legacyArrayText(a) }

// TypeJSON is the OID of the type json.
//
// Deprecated: The type of a json is value.JSON.
const TypeJSON = 114

// The names of functions that no plan calls.
//
// Deprecated: the session runs triggers between the stages of a statement.
const (
	FireTriggers = "fire triggers"
	FiredColumn  = "fired column"
)

// Functions that no plan calls.
//
// Deprecated: the session runs triggers between the stages of a statement.
var (
	FireTriggersCall = &Scalar{Name: FireTriggers, Args: kind{text, text, text, value.Null}, More: true, Result: value.Int8, Nulls: true, Volatile: true, Session: true}
	FiredColumnCall  = &Scalar{Name: FiredColumn, Args: kind{value.Int8, value.Int8}, Result: value.Null, Volatile: true, Session: true}
)
