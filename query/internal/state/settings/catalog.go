package settings

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// CatalogRows returns the rows of pg_settings, where numbers have no units. show returns the value that SHOW prints.
func (s *State) CatalogRows(show func(name string) string) (rows [][]value.Value) {
	orNull := func(text string) value.Value {
		if text == "" {
			return value.Value{}
		}
		return value.NewText(text)
	}
	for _, k := range inOrder {
		bare := func(text string) value.Value {
			if k.unit != "" {
				n, _ := k.parseNumber(text)
				return value.NewInt(value.Int8, int64(n))
			}
			return value.NewText(text)
		}
		name, current := strings.ToLower(k.name), show(k.name)
		context, source := "user", "default"
		if k.check == nil {
			context = "internal"
		} else if NeedsSuperuser(name, InSession) {
			context = "superuser"
		}
		first := k.initial
		if initial, ok := s.initial[name]; ok {
			first, source = initial, "client"
		}
		if _, ok := s.current[name]; ok && current != first {
			source = "session"
		}
		var allowed value.Value
		if k.values != nil {
			list := make([]value.Value, len(k.values))
			for i, v := range k.values {
				list[i] = value.NewText(v)
			}
			allowed = value.NewArray(list)
		}
		rows = append(rows, []value.Value{
			value.NewText(k.name), bare(current), orNull(k.unit), value.NewText(k.group), value.NewText(k.description), {}, value.NewText(context),
			value.NewText(k.kind), value.NewText(source), orNull(k.low), orNull(k.high), allowed, bare(k.initial), bare(first), {}, {}, value.NewBool(false),
		})
	}
	return rows
}

// ShowAllRows returns the rows of SHOW ALL. show returns the value that SHOW prints.
func ShowAllRows(show func(name string) string) (rows [][]value.Value) {
	for _, k := range inOrder {
		rows = append(rows, []value.Value{value.NewText(k.name), value.NewText(show(k.name)), value.NewText(k.description)})
	}
	return rows
}
