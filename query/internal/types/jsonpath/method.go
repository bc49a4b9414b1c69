package jsonpath

import (
	"math"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/jsonb"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// evalMethod applies an item method, such as size or floor, to d.
func (r *run) evalMethod(s *step, d jsonb.Doc) (jsonb.Doc, error) {
	name := s.op
	switch name {
	case "datetime":
		return r.evalDatetime(s, d)
	case "type":
		if d.Type() == datetimeItem {
			return stringToDoc(datetimeTypes[datetimeOf(d).Parts].long), nil
		}
		names := [...]string{jsonb.Null: "null", jsonb.String: "string", jsonb.Number: "number", jsonb.False: "boolean", jsonb.True: "boolean", jsonb.Array: "array", jsonb.Object: "object"}
		return stringToDoc(names[min(int(d.Type()), len(names)-1)]), nil
	case "size":
		if d.Type() == jsonb.Array {
			return intToDoc(int64(d.Len())), nil
		}
		return intToDoc(1), nil
	case "double":
		return evalDouble(d)
	}
	if d.Type() != jsonb.Number {
		return "", sqlstate.New(nonNumericItem, "jsonpath item method .%s() can only be applied to a numeric value", name)
	}
	n, err := docToDecimal(d)
	if err != nil {
		return "", err
	}
	negative := strings.HasPrefix(d.Text(), "-")
	if name == "abs" {
		n, err = value.NewNumber(n.Number().Abs())
		return decimalToDoc(n), err
	}
	whole, fraction, _ := strings.Cut(d.Text(), ".")
	v, err := value.Parse(whole, value.Type{Kind: value.Numeric})
	if up := name == "ceiling"; err == nil && up != negative && strings.Trim(fraction, "0") != "" {
		by := value.NewDecimal(value.DecimalOf(map[bool]int64{true: 1, false: -1}[up], 0))
		v, err = value.Calculate(value.Add, v, by)
	}
	return decimalToDoc(v), err
}

// evalDouble implements the item method double.
func evalDouble(d jsonb.Doc) (jsonb.Doc, error) {
	if d.Type() != jsonb.Number && d.Type() != jsonb.String {
		return "", sqlstate.New(nonNumericItem, "jsonpath item method .double() can only be applied to a string or numeric value")
	}
	f, err := value.Parse(d.Text(), value.Type{Kind: value.Float8})
	if err != nil || math.IsInf(f.Float(), 0) || math.IsNaN(f.Float()) {
		return "", sqlstate.New(nonNumericItem, "%s argument of jsonpath item method .double() is invalid for type double precision", map[bool]string{true: "numeric", false: "string"}[d.Type() == jsonb.Number])
	}
	if d.Type() == jsonb.Number {
		return d, nil
	}
	return jsonb.Parse(strconv.FormatFloat(f.Float(), 'g', 15, 64)) // the digits of a cast to numeric
}
