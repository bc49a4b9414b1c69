package partition

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// A Strategy is the keyword of PARTITION BY.
type Strategy string

// The strategies.
const (
	Range Strategy = "RANGE"
	List  Strategy = "LIST"
	Hash  Strategy = "HASH"
)

// A Bound is the FOR VALUES clause of a partition, as the catalog stores it. It is immutable. That of a default partition has only Types.
type Bound struct {
	Types              []value.Type // of the key
	In, From, To       []Datum      `json:",omitempty"`
	Modulus, Remainder uint64       `json:",omitempty"`
}

// A Datum is a value of a bound.
type Datum struct {
	Text string `json:",omitempty"`
	Null bool   `json:",omitempty"`
	// Infinity is -1 for MINVALUE and 1 for MAXVALUE.
	Infinity int `json:",omitempty"`
}

// IsDefault reports whether the partition takes the rows that fit no other.
func (b *Bound) IsDefault() bool { return b.In == nil && b.From == nil && b.Modulus == 0 }

// Retyped returns the bound after a change of a type. convert returns the new type and the new text of a value.
func (b *Bound) Retyped(convert func(t value.Type, text string) (value.Type, string)) *Bound {
	c := *b
	c.Types = slices.Clone(b.Types)
	for i, t := range b.Types {
		c.Types[i], _ = convert(t, "")
	}
	for _, list := range []*[]Datum{&c.In, &c.From, &c.To} {
		*list = slices.Clone(*list)
		for i, d := range *list {
			_, (*list)[i].Text = convert(b.Types[i%len(b.Types)], d.Text)
		}
	}
	return &c
}

// String returns the clause as PostgreSQL shows it.
func (b *Bound) String() string {
	list := func(datums []Datum) string {
		texts := make([]string, len(datums))
		for i, d := range datums {
			texts[i] = d.SQL(b.Types[i%len(b.Types)])
		}
		return "(" + strings.Join(texts, ", ") + ")"
	}
	switch {
	case b.IsDefault():
		return "DEFAULT"
	case b.In != nil:
		return "FOR VALUES IN " + list(b.In)
	case b.From != nil:
		return "FOR VALUES FROM " + list(b.From) + " TO " + list(b.To)
	}
	return fmt.Sprintf("FOR VALUES WITH (modulus %d, remainder %d)", b.Modulus, b.Remainder)
}

// SQL returns the datum as a literal without its type.
func (d Datum) SQL(t value.Type) string {
	isNumber := t.Kind == value.Int4 || (t.Kind == value.Numeric && strings.Contains(d.Text, "."))
	switch {
	case d.Null:
		return "NULL"
	case d.Infinity < 0:
		return "MINVALUE"
	case d.Infinity > 0:
		return "MAXVALUE"
	case t.Kind == value.Bool:
		return strconv.FormatBool(d.Text[0] == 't')
	case isNumber && d.Text[0] != '-':
		return d.Text
	}
	return "'" + strings.ReplaceAll(d.Text, "'", "''") + "'"
}

// An Edge is a position in the order of keys: before or after all keys that begin with some values.
type Edge struct {
	Prefix []value.Value
	After  bool
}

func (e Edge) side() int {
	if e.After {
		return 1
	}
	return -1
}

// Compare orders two edges.
func (e Edge) Compare(o Edge) int {
	n := min(len(e.Prefix), len(o.Prefix))
	switch order := slices.CompareFunc(e.Prefix[:n], o.Prefix[:n], compareValues); {
	case order != 0:
		return order
	case len(e.Prefix) > n:
		return -o.side()
	case len(o.Prefix) > n:
		return e.side()
	}
	return cmp.Compare(e.side(), o.side())
}

// compareValues sorts null last.
func compareValues(a, b value.Value) int {
	switch {
	case a.IsNull() && b.IsNull():
		return 0
	case a.IsNull():
		return 1
	case b.IsNull():
		return -1
	case a.Kind().Integer(): // of any two sizes
		return cmp.Compare(a.Int(), b.Int())
	}
	return value.Compare(a, b)
}

// A Span has the keys between two edges.
type Span struct{ Start, End Edge }

// SpanOf returns the keys that begin with some values.
func SpanOf(prefix []value.Value) Span { return Span{Edge{prefix, false}, Edge{prefix, true}} }

// IsEmpty reports whether no key is in the span.
func (s Span) IsEmpty() bool { return s.Start.Compare(s.End) >= 0 }

// Spans returns the keys of a range or a list.
func (b *Bound) Spans() (list []Span, err error) {
	edge := func(datums []Datum) (e Edge) {
		for i, d := range datums {
			if d.Infinity != 0 {
				e.After = d.Infinity > 0
				break
			}
			var v value.Value
			if !d.Null && err == nil {
				v, err = value.Parse(d.Text, b.Types[i])
			}
			e.Prefix = append(e.Prefix, v)
		}
		return e
	}
	if b.From != nil {
		list = append(list, Span{edge(b.From), edge(b.To)})
	}
	for i := range b.In {
		list = append(list, SpanOf(edge(b.In[i:i+1]).Prefix))
	}
	return list, err
}
