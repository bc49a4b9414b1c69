package function

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// In clusters of format 1 arrays are texts, such as {a,"b c",NULL}, whose subscripts begin at 1. The functions of this file
// have Scalar.Former set: fragments of older nodes call them, and no statement does.

// ElementsOf returns the elements of an array, which is a text in fragments of older nodes.
func ElementsOf(list value.Value) ([]value.Value, error) {
	if list.Kind() == value.Array {
		return list.Elements(), nil
	}
	items, _, err := legacyElements(list.Text())
	return items, err
}

// legacyElements parses an array or a vector. It returns the elements as text, and the first subscript.
func legacyElements(list string) (all []value.Value, first int64, err error) {
	body, array := strings.CutPrefix(strings.TrimSpace(list), "{")
	if !array {
		for f := range strings.FieldsSeq(list) {
			all = append(all, value.NewText(f))
		}
		return all, 0, nil
	}
	bad := func() ([]value.Value, int64, error) {
		return nil, 0, sqlstate.New(sqlstate.InvalidText, "malformed array literal: %q", list)
	}
	if body, array = strings.CutSuffix(body, "}"); !array {
		return bad()
	}
	if strings.TrimSpace(body) == "" {
		return nil, 1, nil
	}
	all, ok, err := splitLegacyElements(body)
	switch {
	case err != nil:
		return nil, 0, err
	case !ok:
		return bad()
	}
	return all, 1, nil
}

// splitLegacyElements splits the text between the braces of an array. ok is false if a quote is not closed or an element is missing.
func splitLegacyElements(body string) (all []value.Value, ok bool, err error) {
	var text strings.Builder
	quoted, inside, missing := false, false, false
	endElement := func() {
		s := text.String()
		if !quoted {
			s = strings.TrimSpace(s)
		}
		missing = missing || s == "" && !quoted
		if !quoted && strings.EqualFold(s, "null") {
			all = append(all, value.Value{})
		} else {
			all = append(all, value.NewText(s))
		}
		text.Reset()
		quoted = false
	}
	for i := 0; i < len(body); i++ {
		switch c := body[i]; {
		case c == '\\' && i+1 < len(body):
			i++
			text.WriteByte(body[i])
		case c == '"':
			if !inside {
				text.Reset() // blanks before the quote
			}
			quoted, inside = true, !inside
		case inside:
			text.WriteByte(c)
		case c == ',':
			endElement()
		case c == '{' || c == '}':
			return nil, false, sqlstate.New(sqlstate.FeatureNotSupported, "arrays of more than one dimension are not supported")
		case !quoted:
			text.WriteByte(c)
		}
	}
	endElement()
	return all, !inside && !missing, nil
}

// quoteElement writes a value as an array element.
func quoteElement(v value.Value) string {
	if v.IsNull() {
		return "NULL"
	}
	s := v.String()
	if s != "" && !strings.EqualFold(s, "null") && !strings.ContainsAny(s, "{}\",\\ \t\n\r\v\f") {
		return s
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}

// legacyArrayText returns the text of an array with these values.
func legacyArrayText(a []value.Value) (value.Value, error) {
	items := make([]string, len(a))
	for i, v := range a {
		items[i] = quoteElement(v)
	}
	return value.NewText("{" + strings.Join(items, ",") + "}"), nil
}

// legacyEqualsAny implements x = ANY (array). The elements are parsed as the kind of x. If no element is equal but one is
// null, the result is null. It is false for an empty array, even if x is null.
func legacyEqualsAny(a args) (value.Value, error) {
	if a[1].IsNull() {
		return value.Value{}, nil
	}
	list, _, err := legacyElements(a[1].Text())
	if err != nil || len(list) > 0 && a[0].IsNull() {
		return value.Value{}, err
	}
	none := value.NewBool(false)
	for _, e := range list {
		if e.IsNull() {
			none = value.Value{}
			continue
		}
		v, err := value.Parse(e.Text(), value.Type{Kind: a[0].Kind()})
		if err != nil {
			return value.Value{}, err
		}
		if value.Compare(a[0], v) == 0 {
			return value.NewBool(true), nil
		}
	}
	return none, nil
}

// legacyArrayCat concatenates two arrays. A null counts as an empty array.
func legacyArrayCat(a args) (value.Value, error) {
	if a[0].IsNull() || a[1].IsNull() {
		return a[map[bool]int{true: 1}[a[0].IsNull()]], nil
	}
	first, _, err := legacyElements(a[0].Text())
	if err != nil {
		return value.Value{}, err
	}
	second, _, err := legacyElements(a[1].Text())
	if err != nil {
		return value.Value{}, err
	}
	return legacyArrayText(append(first, second...))
}

// legacyArrayRemove implements array_remove. The elements are parsed as the kind of the one to remove.
func legacyArrayRemove(a args) (value.Value, error) {
	if a[0].IsNull() {
		return value.Value{}, nil
	}
	list, _, err := legacyElements(a[0].Text())
	if err != nil {
		return value.Value{}, err
	}
	left := list[:0]
	for _, e := range list {
		same := e.IsNull() && a[1].IsNull()
		if !e.IsNull() && !a[1].IsNull() {
			v, err := value.Parse(e.Text(), value.Type{Kind: a[1].Kind()})
			if err != nil {
				return value.Value{}, err
			}
			same = value.Compare(v, a[1]) == 0
		}
		if !same {
			left = append(left, e)
		}
	}
	return legacyArrayText(left)
}

// legacyArrayToString implements array_to_string.
func legacyArrayToString(a args) (value.Value, error) {
	if a[0].IsNull() || a[1].IsNull() {
		return value.Value{}, nil
	}
	list, _, err := legacyElements(a[0].Text())
	var texts []string
	for _, e := range list {
		if !e.IsNull() {
			texts = append(texts, e.Text())
		} else if len(a) > 2 && !a[2].IsNull() {
			texts = append(texts, a[2].Text())
		}
	}
	return value.NewText(strings.Join(texts, a[1].Text())), err
}

// legacyElementAt returns the element with a subscript, null if there is none.
func legacyElementAt(a args) (value.Value, error) {
	list, first, err := legacyElements(a[0].Text())
	if i := a[1].Int() - first; err == nil && i >= 0 && i < int64(len(list)) {
		return list[i], nil
	}
	return value.Value{}, err
}

const maxLegacySeries = 1_664

// seriesStep takes the arguments from, to and n. It returns from+n, or null if that exceeds to. It fails for a series
// of more than maxLegacySeries numbers.
func seriesStep(a args) (value.Value, error) {
	from, to, n := a[0].Int(), a[1].Int(), a[2].Int()
	switch {
	case from > to || n > to-from:
		return value.Value{}, nil
	case to-from < 0 || to-from >= maxLegacySeries:
		return value.Value{}, sqlstate.New(sqlstate.FeatureNotSupported, "a series of more than %d numbers is not supported", maxLegacySeries)
	}
	return value.NewInt(value.Int8, from+n), nil
}

// legacyArrayBound returns a function of an array and a dimension. It passes the length and the first subscript to f.
// The result is null for an empty array, and for any dimension other than 1.
func legacyArrayBound(f func(n, first int64) int64) func(args) (value.Value, error) {
	return func(a args) (value.Value, error) {
		list, first, err := legacyElements(a[0].Text())
		if err != nil || len(list) == 0 || a[1].Int() != 1 {
			return value.Value{}, err
		}
		return value.NewInt(int4, f(int64(len(list)), first)), nil
	}
}

func legacyCardinality(a args) (value.Value, error) {
	list, _, err := legacyElements(a[0].Text())
	return value.NewInt(int4, int64(len(list))), err
}

var legacyArrayFunctions = markLegacy([]Scalar{
	{Name: "list of", Result: text, call: legacyArrayText},
	{Name: "list of", Args: kind{value.Null}, More: true, Result: text, Nulls: true, call: legacyArrayText},
	{Name: "list in", Args: kind{text}, Result: text, call: func(a args) (value.Value, error) {
		list, _, err := legacyElements(a[0].Text())
		if err != nil {
			return value.Value{}, err
		}
		return legacyArrayText(list)
	}},
	{Name: "is any", Args: kind{value.Null, text}, Result: value.Bool, Nulls: true, call: legacyEqualsAny},
	{Name: "element", Args: kind{text, value.Int8}, Result: text, call: legacyElementAt},
	{Name: "item", Args: kind{value.Null}, Result: text, Nulls: true, call: func(a args) (value.Value, error) { return value.NewText(quoteElement(a[0])), nil }},
	{Name: "step", Args: kind{value.Int8, value.Int8, value.Int8}, Result: value.Int8, call: seriesStep},
	{Name: "join lists", Args: kind{text, text}, Result: text, Nulls: true, call: legacyArrayCat},
	{Name: "array_remove", Args: kind{text, value.Null}, Result: text, Nulls: true, call: legacyArrayRemove},
	{Name: "array_to_string", Args: kind{text, text}, Result: text, call: legacyArrayToString},
	{Name: "array_to_string", Args: kind{text, text, text}, Result: text, Nulls: true, call: legacyArrayToString},
	{Name: "array_length", Args: kind{text, int4}, Result: int4, call: legacyArrayBound(func(n, _ int64) int64 { return n })},
	{Name: "array_lower", Args: kind{text, int4}, Result: int4, call: legacyArrayBound(func(_, first int64) int64 { return first })},
	{Name: "array_upper", Args: kind{text, int4}, Result: int4, call: legacyArrayBound(func(n, first int64) int64 { return first + n - 1 })},
	{Name: "cardinality", Args: kind{text}, Result: int4, call: legacyCardinality},
})

// markLegacy sets Former in all functions of list, and returns it.
func markLegacy(list []Scalar) []Scalar {
	for i := range list {
		list[i].Former = true
	}
	return list
}

// A legacyArrayAgg is array_agg of elements that the function "item" has written. The result is null without rows.
type legacyArrayAgg struct {
	text strings.Builder
}

// Add appends the text of an element to the array literal. It fails if the literal already exceeds MaxTextBytes.
func (g *legacyArrayAgg) Add(a []value.Value) error {
	if g.text.Len() > MaxTextBytes {
		return errTooLong()
	}
	g.text.WriteByte(map[bool]byte{true: '{', false: ','}[g.text.Len() == 0])
	g.text.WriteString(a[0].Text())
	return nil
}

// Result returns the array literal as text, NULL without rows.
func (g *legacyArrayAgg) Result() (value.Value, error) {
	if g.text.Len() == 0 {
		return value.Value{}, nil
	}
	return value.NewText(g.text.String() + "}"), nil
}
