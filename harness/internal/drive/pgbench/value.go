package pgbench

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

type kind uint8

const (
	null kind = iota
	boolean
	integer
	double
)

func (k kind) String() string { return [...]string{"null", "boolean", "int", "double"}[k] }

// A value is what an expression returns.
type value struct {
	kind  kind
	int   int64 // 0 or 1 for a boolean
	float float64
}

func newBoolean(b bool) value {
	if b {
		return value{kind: boolean, int: 1}
	}
	return value{kind: boolean}
}

func newInteger(i int64) value  { return value{kind: integer, int: i} }
func newDouble(f float64) value { return value{kind: double, float: f} }

// String returns the text that stands for the value in a statement.
func (v value) String() string {
	switch v.kind {
	case boolean:
		return strconv.FormatBool(v.int != 0)
	case integer:
		return strconv.FormatInt(v.int, 10)
	case double:
		switch {
		case math.IsNaN(v.float):
			return "NaN"
		case math.IsInf(v.float, 1):
			return "Infinity"
		case math.IsInf(v.float, -1):
			return "-Infinity"
		}
		return strconv.FormatFloat(v.float, 'g', 15, 64)
	}
	return "NULL"
}

// isTrue is how \if and CASE read a value: null and zero are false.
func (v value) isTrue() bool { return v.int != 0 || v.kind == double && v.float != 0 }

// asBoolean returns a boolean value. Unlike isTrue, it fails for other kinds.
func (v value) asBoolean() (bool, error) {
	if v.kind != boolean {
		return false, fmt.Errorf("%v is not a boolean", v.kind)
	}
	return v.int != 0, nil
}

// asInteger returns a number as an integer. It rounds a double, halves to even, and fails for other kinds.
func (v value) asInteger() (int64, error) {
	switch v.kind {
	case integer:
		return v.int, nil
	case double:
		f := math.RoundToEven(v.float)
		if !(f >= math.MinInt64 && f < -math.MinInt64) {
			return 0, fmt.Errorf("%v is out of the range of an integer", v)
		}
		return int64(f), nil
	}
	return 0, fmt.Errorf("%v is not a number", v.kind)
}

// asDouble returns an integer or a double as a float64. Any other value is an error.
func (v value) asDouble() (float64, error) {
	switch v.kind {
	case integer:
		return float64(v.int), nil
	case double:
		return v.float, nil
	}
	return 0, fmt.Errorf("%v is not a number", v.kind)
}

// A variable has a text, a value, or both: a text becomes a value when an expression reads it, and a value a text when a
// statement does.
type variable struct {
	text     string
	value    value
	hasText  bool
	hasValue bool
	isString bool // of \text and the like: a statement has it in quotes
	isAbsent bool // a null of \sample: as a parameter it is a null too
}

// literal returns what stands for the variable in the text of a statement.
func (v *variable) literal() string {
	if !v.isString {
		return v.asText()
	}
	return "'" + strings.ReplaceAll(v.text, "'", "''") + "'"
}

// asText returns the variable's text, without quotes. If it only has a value, it formats that and keeps the text.
func (v *variable) asText() string {
	if !v.hasText {
		v.text, v.hasText = v.value.String(), true
	}
	return v.text
}

// asValue returns the variable's value. If it only has a text, it parses that and keeps the value.
func (v *variable) asValue() (value, error) {
	if !v.hasValue {
		parsed, err := parseValue(v.text)
		if err != nil {
			return value{}, err
		}
		v.value, v.hasValue = parsed, true
	}
	return v.value, nil
}

// parseValue reads a variable that was given as text, by -D or by \gset. Booleans may be abbreviated, as in psql.
func parseValue(text string) (value, error) {
	lower := strings.ToLower(text)
	switch {
	case text == "":
		return value{}, errors.New("an empty string is not a value")
	case lower == "null":
		return value{}, nil
	case strings.HasPrefix("true", lower), strings.HasPrefix("yes", lower), lower == "on":
		return newBoolean(true), nil
	case strings.HasPrefix("false", lower), strings.HasPrefix("no", lower), lower == "off", lower == "of":
		return newBoolean(false), nil
	}
	trimmed := strings.TrimLeft(text, " \t\n\v\f\r")
	if i, err := strconv.ParseInt(trimmed, 10, 64); err == nil {
		return newInteger(i), nil
	} else if errors.Is(err, strconv.ErrRange) {
		return value{}, fmt.Errorf("%q is out of the range of an integer", text)
	}
	f, err := strconv.ParseFloat(trimmed, 64)
	if err != nil || strings.Contains(trimmed, "_") {
		return value{}, fmt.Errorf("%q is not a number, boolean or null", text)
	}
	return newDouble(f), nil
}
