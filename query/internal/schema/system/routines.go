package system

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
)

// routineAddress returns a routine in the relation that lists it.
func routineAddress(f *catalog.Function) address {
	if f.Form.IsCallable() {
		return address{"pg_proc", functionOID(f), 0}
	}
	return address{"pg_" + string(f.Form), functionOID(f), 0}
}

// supportOID returns the function that a clause of a routine calls, 0 if there is none.
func (w *pgCatalog) supportOID(f *catalog.Function, clause string) (oid uint32) {
	r := storedsql.FirstReference(f.Support.Get(clause))
	if m := extension.FindMember(f.Extension, f.Body); m != nil && clause == routine.Function {
		r.Name = m.Name()
	}
	for _, o := range w.schema.Overloads(r.Name) {
		if o.Number == r.Pin || (r.Pin == 0 && o.SchemaName() == r.Namespace) || (f.Extension != "" && o.Body == f.Body) {
			return functionOID(o)
		}
	}
	for _, p := range w.procedures.byName[r.Name] {
		if oid == 0 || (len(f.Args) > 0 && slices.Equal(p.args, []uint32{w.parameterOID(f.Args[0])})) {
			oid = p.oid
		}
	}
	return oid
}

// operatorOID returns the created operator with a symbol and some operands, 0 if there is none.
func (w *pgCatalog) operatorOID(symbol string, operands ...catalog.Argument) uint32 {
	for _, o := range w.schema.Overloads(symbol) {
		if slices.EqualFunc(o.Args, operands, func(a, b catalog.Argument) bool { return a.SQL == b.SQL }) {
			return functionOID(o)
		}
	}
	return 0
}

// fillOperator adds the rows of pg_operator, which lacks the built-in operators.
func fillOperator(w *pgCatalog, add func(row)) {
	for _, f := range w.routines {
		if f.Form != routine.Operator {
			continue
		}
		right := f.Args[len(f.Args)-1]
		r := row{
			"oid": functionOID(f), "oprname": f.Name, "oprnamespace": w.namespaces[f.SchemaName()], "oprowner": f.Access.OwnerID(), "oprkind": "l",
			"oprright": w.parameterOID(right), "oprresult": w.resultOID(f), "oprcode": w.supportOID(f, routine.Function),
			"oprcanmerge": f.Options.Get("merges") == "true", "oprcanhash": f.Options.Get("hashes") == "true",
			"oprcom": w.operatorOID(f.Options.Get("commutator"), right, f.Args[0]), "oprnegate": w.operatorOID(f.Options.Get("negator"), f.Args...),
			"oprrest": w.procedures.internal[f.Options.Get("restrict")], "oprjoin": w.procedures.internal[f.Options.Get("join")],
		}
		if len(f.Args) == 2 {
			r["oprkind"], r["oprleft"] = "b", w.parameterOID(f.Args[0])
		}
		add(r)
	}
}

// fillAggregate adds the rows of pg_aggregate, which lacks the built-in aggregates.
func fillAggregate(w *pgCatalog, add func(row)) {
	for _, f := range w.routines {
		if f.Form != routine.Aggregate {
			continue
		}
		r := row{"aggfnoid": functionOID(f), "aggkind": "n", "aggcombinefn": w.supportOID(f, "combinefunc"), "aggminvtransfn": w.supportOID(f, "minvfunc")}
		r["aggsortop"] = w.operatorOID(f.Options.Get("sortop"), slices.Repeat(f.Args, 2)...)
		for i, m := range []string{"", "m"} {
			r["agg"+m+"transfn"], r["agg"+m+"finalfn"] = w.supportOID(f, m+routine.Transition), w.supportOID(f, m+routine.Final)
			r["agg"+m+"finalextra"] = f.Options.Get(m+"finalfunc_extra") == "true"
			r["agg"+m+"finalmodify"] = cmp.Or(map[string]string{"shareable": "s", "read_write": "w"}[f.Options.Get(m+"finalfunc_modify")], "r")
			r["agg"+m+"transspace"] = parseOID(f.Options.Get(m + "sspace"))
			if i < len(f.States) {
				r["agg"+m+"transtype"] = w.parameterOID(f.States[i])
			}
			if text, ok := f.Options.Lookup(m + routine.Initial); ok {
				r["agg"+m+"initval"] = text
			}
		}
		add(r)
	}
}

// fillCreatedCasts adds the rows of pg_cast for created casts.
func fillCreatedCasts(w *pgCatalog, add func(row)) {
	for _, f := range w.routines {
		if f.Form != routine.Cast {
			continue
		}
		callee, method := w.supportOID(f, routine.Function), "f"
		if callee == 0 {
			method = "i"
		}
		add(row{
			"oid": functionOID(f), "castsource": w.parameterOID(f.Args[0]), "casttarget": w.parameterOID(f.Args[1]),
			"castfunc": callee, "castmethod": method, "castcontext": f.Options.Get(routine.Context),
		})
	}
}

// isOperatorVisible reports whether a qualified operator means the same without its schema.
func (w *pgCatalog) isOperatorVisible(r storedsql.Reference) bool {
	visible := w.schema.VisibleFunctions("", r.Name)
	return r.Namespace != Catalog && !slices.ContainsFunc(w.schema.FunctionsNamed(r.Namespace, r.Name), func(f *catalog.Function) bool { return !slices.Contains(visible, f) })
}
