package catalog

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
)

// BuiltInTriggerKey returns the Trigger.Function of a built-in trigger function, and "" if there is none with the name.
func BuiltInTriggerKey(name string) string {
	if name != "tsvector_update_trigger" && name != "tsvector_update_trigger_column" {
		return ""
	}
	return (&Function{Namespace: systemCatalog, Name: name}).Key()
}

// IsBuiltIn reports whether the trigger calls a built-in function.
func (g *Trigger) IsBuiltIn() bool { return strings.HasPrefix(g.Function, systemCatalog+"\x00") }

// FunctionOf returns the function of a trigger, nil if it does not exist. A built-in one is written for the trigger's arguments: a tsvector
// column, a text search configuration or its column, and the columns to index.
func (s *Schema) FunctionOf(g *Trigger) *Function {
	if !g.IsBuiltIn() || len(g.Arguments) < 3 {
		return s.Functions[g.Function]
	}
	return s.Derive("trigger\x00"+g.Function+strings.Join(g.Arguments, "\x00"), func() any { //nolint:forcetypeassert // the function returns it
		f := &Function{Namespace: systemCatalog, Name: strings.Split(g.Function, "\x00")[1], Returns: ReturnsTrigger, Language: "plpgsql", Volatility: "volatile"}
		fields := make([]string, len(g.Arguments))
		for i, name := range g.Arguments {
			fields[i] = "new." + function.QuoteName(name)
		}
		if !strings.HasSuffix(f.Name, "_column") {
			fields[1] = "'" + strings.ReplaceAll(g.Arguments[1], "'", "''") + "'"
		}
		f.Body = fmt.Sprintf("begin %s := pg_catalog.to_tsvector(%s::regconfig, pg_catalog.concat_ws(' ', %s)); return new; end",
			fields[0], fields[1], strings.Join(fields[2:], ", "))
		return f
	}).(*Function)
}
