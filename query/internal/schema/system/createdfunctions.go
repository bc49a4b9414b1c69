package system

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

const languagePLpgSQL = 13563

// functionOID returns the OID of a user-defined function.
func functionOID(f *catalog.Function) uint32 { return firstOID + f.Number*tableOIDs }

// createdFunction returns a created function by its OID, nil if there is none.
func (w *pgCatalog) createdFunction(oid uint32) *catalog.Function {
	for _, o := range w.otherOwners()[schemaindex.OfOID(oid)] {
		if f, ok := o.definition.(*catalog.Function); ok && o.oid == oid {
			return f
		}
	}
	return nil
}

// isFunctionVisible reports whether the unqualified name of a function and its argument types resolve to it.
func (w *pgCatalog) isFunctionVisible(f *catalog.Function) bool {
	return slices.Contains(w.schema.VisibleFunctions("", f.Name), f)
}

// functionName returns the name of a function as SQL, with its schema only if the search path does not find it.
func (w *pgCatalog) functionName(f *catalog.Function) string {
	name := f.Name
	if f.Form != routine.Operator {
		name = function.QuoteName(name)
	}
	if w.isFunctionVisible(f) {
		return name
	}
	return function.QuoteName(f.SchemaName()) + "." + name
}

// fillCreatedFunctions adds the rows of pg_proc for user-defined functions.
func fillCreatedFunctions(w *pgCatalog, add func(row)) {
	for _, f := range w.functions {
		language := 0
		for _, l := range languages {
			if l.name == f.Language {
				language = l.oid
			}
		}
		r := row{
			"oid": functionOID(f), "proname": f.Name, "pronamespace": w.namespaces[f.SchemaName()], "proowner": f.Access.OwnerID(), "prolang": language, "procost": 100,
			"prokind": "f", "proisstrict": f.Strict, "provolatile": f.Volatility[:1], "proparallel": "u", "prorettype": w.resultOID(f), "prosrc": quotedBody(f),
			"prosecdef": f.SecurityDefiner, "proleakproof": f.Options.Has(routine.Leakproof), "proacl": encodeAccess(f.Access), "proconfig": functionSettings(f),
		}
		if body := f.Options.StandardBody(); body != nil { // clients only ask whether it is null
			r["prosqlbody"] = body.Name + " " + f.Body
		}
		if f.Set {
			r["proretset"], r["prorows"] = true, 1000
		}
		if f.Procedure {
			r["prokind"] = "p"
		}
		if f.Form == routine.Aggregate {
			r["prokind"], r["proparallel"] = "a", cmp.Or(f.Options.Get("parallel"), "u")[:1]
		}
		w.describeParameters(r, f)
		add(r)
	}
}

// functionSettings returns the SET clauses of a function as an array of texts such as name=value, null if there are none.
func functionSettings(f *catalog.Function) any {
	if len(f.Settings) == 0 {
		return nil
	}
	list := make([]value.Value, len(f.Settings))
	for i, s := range f.Settings {
		list[i] = value.NewText(s.Name + "=" + s.Value)
	}
	return value.NewArray(list)
}

// setClause returns a setting of a function as a line of its definition.
func setClause(s catalog.FunctionSetting) string {
	list := []string{s.Value}
	if names, _ := catalog.SplitNames(s.Value); s.Name == "search_path" && names != nil {
		list = names
	}
	for i, text := range list {
		list[i] = "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}
	return " SET " + function.QuoteName(s.Name) + " TO " + strings.Join(list, ", ") + "\n"
}

// functionDefinition returns a function as CREATE OR REPLACE FUNCTION.
func (w *pgCatalog) functionDefinition(f *catalog.Function) string {
	text := "CREATE OR REPLACE " + strings.ToUpper(f.Kind()) + " " + function.QuoteName(f.SchemaName()) + "." + function.QuoteName(f.Name) + "(" + w.parametersSQL(f) + ")\n"
	if !f.Procedure {
		text += " RETURNS " + w.resultTypeSQL(f) + "\n"
	}
	text += " LANGUAGE " + f.Language + "\n"
	options := ""
	if f.Volatility != "volatile" {
		options += " " + strings.ToUpper(f.Volatility)
	}
	if f.Strict {
		options += " STRICT"
	}
	if f.SecurityDefiner {
		options += " SECURITY DEFINER"
	}
	if f.Options.Has(routine.Leakproof) {
		options += " LEAKPROOF"
	}
	if options != "" {
		text += options + "\n"
	}
	for _, s := range f.Settings {
		text += setClause(s)
	}
	if body := w.standardBody(f); body != "" {
		return text + body + "\n"
	}
	tag := "$" + f.Kind() + "$"
	for strings.Contains(f.Body, tag) {
		tag = tag[:len(tag)-1] + "x$"
	}
	return text + "AS " + tag + f.Body + tag + "\n"
}

// triggerOID returns the OID of the table's trigger with index i.
func (t *table) triggerOID(i int) uint32 { return triggerOffset + t.oid + uint32(i) }

// triggerConstraintOID returns the OID of a constraint trigger in pg_constraint, and 0 for another trigger.
func (t *table) triggerConstraintOID(i int) uint32 {
	if !t.Triggers[i].Constraint {
		return 0
	}
	return t.triggerOID(tableOIDs - 1 - i)
}

// fillTriggers adds the rows of pg_trigger.
func fillTriggers(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for i := range t.Triggers {
			g := &t.Triggers[i]
			enabled := "O"
			switch {
			case g.Disabled:
				enabled = "D"
			case g.OnlyReplica:
				enabled = "R"
			case g.OnReplica:
				enabled = "A"
			}
			oid := uint32(0)
			if f := w.schema.Functions[g.Function]; f != nil {
				oid = functionOID(f)
			}
			add(row{
				"oid": t.triggerOID(i), "tgrelid": t.oid, "tgname": g.Name, "tgfoid": oid, "tgtype": triggerType(g), "tgenabled": enabled,
				"tgconstraint": t.triggerConstraintOID(i), "tgdeferrable": g.Deferrable, "tginitdeferred": g.Deferred, "tgparentid": w.originalTrigger(t, g.Name),
				"tgattr": joinInts(len(g.Columns), func(i int) int { return t.ColumnNumber(g.Columns[i]) }), "tgqual": orNull(string(w.conditionTree(t, catalog.TriggerPart, g.Condition))),
				"tgoldtable": orNull(g.OldTable), "tgnewtable": orNull(g.NewTable), "tgnargs": len(g.Arguments), "tgargs": value.NewBytes(strings.Join(append(slices.Clip(g.Arguments), ""), "\x00")),
			})
		}
	}
}

// triggerType returns the bits of pg_trigger.tgtype.
func triggerType(g *catalog.Trigger) (bits int) {
	if g.EachRow {
		bits |= 1
	}
	if g.Instead {
		bits |= 1 << 6
	} else if g.Before {
		bits |= 1 << 1
	}
	for _, e := range g.Events {
		bits |= map[catalog.Event]int{catalog.Insert: 1 << 2, catalog.Delete: 1 << 3, catalog.Update: 1 << 4, catalog.Truncate: 1 << 5}[e]
	}
	return bits
}

// triggerText implements pg_get_triggerdef.
func triggerText(w *pgCatalog, a values) (value.Value, error) {
	oid := uint32(a[0].Int())
	for _, t := range w.scopeOfOID(oid).tables {
		for i := range t.Triggers {
			if t.triggerOID(i) == oid {
				return value.NewText(w.triggerDefinition(t, &t.Triggers[i], len(a) > 1 && a[1].Bool())), nil
			}
		}
	}
	return value.Value{}, nil
}

// triggerTiming returns the keywords for when a trigger fires and for what.
func triggerTiming(g *catalog.Trigger) (when, each string) {
	if g.EachRow {
		return g.Timing(), "ROW"
	}
	return g.Timing(), "STATEMENT"
}

// triggerCondition returns the condition of a trigger's WHEN clause, empty if there is none.
func (w *pgCatalog) triggerCondition(t *table, g *catalog.Trigger, pretty bool) string {
	return w.show(w.conditionTree(t, catalog.TriggerPart, g.Condition), storedsql.Style{Pretty: pretty})
}

// triggerAction returns the EXECUTE clause of a trigger.
func (w *pgCatalog) triggerAction(g *catalog.Trigger) string {
	if f := w.schema.FunctionOf(g); f != nil {
		name := f.Name
		if !g.IsBuiltIn() {
			name = w.functionName(f)
		}
		list := make([]string, len(g.Arguments))
		for i, a := range g.Arguments {
			list[i] = "'" + strings.ReplaceAll(a, "'", "''") + "'"
		}
		return "EXECUTE FUNCTION " + name + "(" + strings.Join(list, ", ") + ")"
	}
	return ""
}

// triggerDefinition returns the CREATE TRIGGER statement of a trigger. The pretty form has fewer parentheses, and the schema
// only if the search path does not find the table.
func (w *pgCatalog) triggerDefinition(t *table, g *catalog.Trigger, pretty bool) string {
	when, each := triggerTiming(g)
	on := t.qualifiedName()
	if pretty {
		on = w.quotedName(&t.object)
	}
	var events []string
	for _, e := range []catalog.Event{catalog.Insert, catalog.Delete, catalog.Update, catalog.Truncate} {
		for _, has := range g.Events {
			if has == e && e == catalog.Update && len(g.Columns) > 0 {
				events = append(events, "UPDATE OF "+t.columnList(g.Columns))
			} else if has == e {
				events = append(events, string(e))
			}
		}
	}
	text := "CREATE TRIGGER " + function.QuoteName(g.Name) + " " + when + " " + strings.Join(events, " OR ") + " ON " + on
	if g.Constraint {
		text = "CREATE CONSTRAINT" + strings.TrimPrefix(text, "CREATE") + map[bool]string{false: " NOT"}[g.Deferrable] + " DEFERRABLE INITIALLY " +
			map[bool]string{false: "IMMEDIATE", true: "DEFERRED"}[g.Deferred]
	}
	if g.OldTable+g.NewTable != "" {
		text += " REFERENCING"
	}
	if g.OldTable != "" {
		text += " OLD TABLE AS " + function.QuoteName(g.OldTable)
	}
	if g.NewTable != "" {
		text += " NEW TABLE AS " + function.QuoteName(g.NewTable)
	}
	text += " FOR EACH " + each
	if g.Condition != "" {
		text += " WHEN (" + w.triggerCondition(t, g, pretty) + ")"
	}
	return text + " " + w.triggerAction(g)
}

// describeFunction returns the implementation of a function such as pg_get_function_result. That looks a function up by
// its OID, and describes it with created if it is user-defined, and otherwise with builtIn, which may be nil.
//
//go:noinline
func describeFunction(created func(*pgCatalog, *catalog.Function) string, builtIn func(p *procedure) string) func(*pgCatalog, values) (value.Value, error) {
	return func(w *pgCatalog, a values) (value.Value, error) {
		if f := w.createdFunction(uint32(a[0].Int())); f != nil {
			return value.NewText(created(w, f)), nil
		}
		if builtIn == nil {
			return value.Value{}, nil
		}
		return describeBuiltIn(builtIn)(w, a)
	}
}

// fillTriggerDepend adds the rows of pg_depend from triggers to their tables and functions. It also adds those from
// functions to their language.
func fillTriggerDepend(w *pgCatalog, add func(row)) {
	for _, f := range w.functions {
		if f.Language == "plpgsql" { // the others cannot be dropped
			add(dependency(address{"pg_proc", functionOID(f), 0}, address{"pg_language", languagePLpgSQL, 0}, dependsNormally))
		}
	}
	triggers, functions, class := int(Find(Catalog, "pg_trigger").oid), int(Find(Catalog, "pg_proc").oid), int(Find(Catalog, "pg_class").oid)
	for _, t := range w.tables {
		for i := range t.Triggers {
			add(row{"classid": triggers, "objid": t.triggerOID(i), "refclassid": class, "refobjid": t.oid, "deptype": "a"})
			if f := w.schema.Functions[t.Triggers[i].Function]; f != nil {
				add(row{"classid": triggers, "objid": t.triggerOID(i), "refclassid": functions, "refobjid": functionOID(f), "deptype": "n"})
			}
		}
	}
}

// functionResult implements pg_get_function_result, which is null for a procedure.
func functionResult(w *pgCatalog, a values) (value.Value, error) {
	if f := w.createdFunction(uint32(a[0].Int())); f != nil && f.Procedure {
		return value.Value{}, nil
	}
	return describeFunction((*pgCatalog).resultTypeSQL, (*procedure).resultType)(w, a)
}
