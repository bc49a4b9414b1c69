package system

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// routineRow returns the columns that identify a function in the information schema, and its audiences.
func routineRow(f *catalog.Function) row {
	return row{
		"specific_catalog": Database, "specific_schema": f.SchemaName(), "specific_name": f.Name + "_" + strconv.Itoa(int(functionOID(f))),
		seenBy: granteesOf(catalog.FunctionObject, f.Access, catalog.MayExecute), ownedBy: ownerOf(f.Access),
	}
}

// routineType returns the columns that describe the type of a parameter or a result, which has no length or precision.
// prefix comes before the names of the columns that begin with udt.
func routineType(t value.Type, prefix string) row {
	all := row{}
	describeType(all, t)
	return row{"data_type": all["data_type"], prefix + "udt_catalog": Database, prefix + "udt_schema": all["udt_schema"], prefix + "udt_name": all["udt_name"]}
}

// fillInfoRoutines adds the rows of information_schema.routines for user-defined functions.
func fillInfoRoutines(w *pgCatalog, add func(row)) {
	for _, f := range w.functions {
		result, body := f.Result, "EXTERNAL"
		if f.Returns != "" {
			result = typesByName[f.Returns].valueType()
		}
		if f.Language == "sql" {
			body = "SQL"
		}
		r := row{
			"routine_catalog": Database, "routine_schema": f.SchemaName(), "routine_name": f.Name, "routine_type": strings.ToUpper(f.Kind()), "dtd_identifier": "0",
			"routine_body": body, "routine_definition": quotedBody(f), "external_language": strings.ToUpper(f.Language), "parameter_style": "GENERAL",
			"is_deterministic": yesOrNo(f.Volatility == "immutable"), "sql_data_access": "MODIFIES", "is_null_call": yesOrNo(f.Strict), "schema_level_routine": "YES",
			"max_dynamic_result_sets": 0, "security_type": "INVOKER", "as_locator": "NO", "is_udt_dependent": "NO",
		}
		maps.Copy(r, routineRow(f))
		if f.SecurityDefiner {
			r["security_type"] = "DEFINER"
		}
		if f.Procedure {
			delete(r, "is_null_call")
			delete(r, "dtd_identifier")
		} else {
			maps.Copy(r, routineType(result, "type_"))
		}
		add(r)
	}
}

// fillInfoParameters adds the rows of information_schema.parameters for user-defined functions.
func fillInfoParameters(w *pgCatalog, add func(row)) {
	for _, f := range w.functions {
		for i, a := range f.Parameters() {
			mode := map[catalog.ParameterMode]string{catalog.Variadic: "IN", catalog.TableColumn: "OUT"}[a.Mode]
			if a.IsPolymorphic() {
				a.Type = typesByName[a.SQL].valueType()
			}
			r := row{
				"ordinal_position": i + 1, "parameter_mode": cmp.Or(mode, modeKeywords[a.Mode]), "is_result": "NO", "as_locator": "NO", "parameter_name": orNull(a.Name),
				"dtd_identifier": strconv.Itoa(i + 1), "parameter_default": orNull(w.parameterDefault(a.Argument)),
			}
			maps.Copy(r, routineRow(f))
			maps.Copy(r, routineType(a.Type, ""))
			add(r)
		}
	}
}

// fillInfoTriggers adds the rows of information_schema.triggers, one for each event of a trigger.
func fillInfoTriggers(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		fired := map[[3]string]int{} // by event, timing and orientation
		byName := func(a, b catalog.Trigger) int { return strings.Compare(a.Name, b.Name) }
		for _, g := range slices.SortedStableFunc(slices.Values(t.Triggers), byName) {
			when, each := triggerTiming(&g)
			for _, e := range g.Events {
				if e == catalog.Truncate { // the SQL standard has no such triggers
					continue
				}
				group := [3]string{string(e), when, each}
				fired[group]++
				add(row{
					"trigger_catalog": Database, "trigger_schema": t.schema, "trigger_name": g.Name, "event_manipulation": string(e),
					"event_object_catalog": Database, "event_object_schema": t.schema, "event_object_table": t.Name, "action_order": fired[group],
					"action_condition": orNull(w.triggerCondition(t, &g, false)), "action_statement": w.triggerAction(&g), "action_orientation": each, "action_timing": when,
					"action_reference_old_table": orNull(g.OldTable), "action_reference_new_table": orNull(g.NewTable),
					seenBy: t.audience(anyChange), ownedBy: ownerOf(t.Access),
				})
			}
		}
	}
}
