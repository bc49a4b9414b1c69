package system

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A procedure is a row of pg_proc: one overload of a function.
type procedure struct {
	oid          uint32
	name         string
	kind         string // f: function, a: aggregate, w: window function
	args         []uint32
	result       uint32
	variadic     bool // the last argument may be repeated
	returnsSet   bool // it returns a set of rows
	acceptsNulls bool // it is also called if an argument is null
	volatile     bool
}

// procedures are all functions. They are immutable.
type procedures struct {
	all    []*procedure // by OID
	byName map[string][]*procedure
	// internal has the OIDs of the functions that types and access methods refer to, by name. SQL cannot call
	// them.
	internal map[string]uint32
}

// firstProcedure is the OID of the first function. OIDs are assigned in the order of names, so a function's OID
// may change in the next release.
const firstProcedure = 1 << 13

// find returns the function with an OID, nil if there is none.
func (p *procedures) find(oid uint32) *procedure {
	if i := int(oid) - firstProcedure; i >= 0 && i < len(p.all) {
		return p.all[i]
	}
	return nil
}

// allProcedures returns all functions. It builds the list at the first call.
var allProcedures = sync.OnceValue(func() *procedures {
	p := &procedures{byName: map[string][]*procedure{}, internal: map[string]uint32{}}
	kind := func(k value.Kind) uint32 {
		if k == value.Null {
			return typeElement
		}
		return k.Info().OID
	}
	add := func(n procedure, of []value.Kind) {
		if slices.ContainsFunc(of, func(k value.Kind) bool { return k.Info().Extension != "" }) { // the extension lists it
			return
		}
		for _, k := range of {
			n.args = append(n.args, kind(k))
		}
		if n.variadic {
			n.args[len(n.args)-1] = typeAny
		}
		if !slices.ContainsFunc(p.byName[n.name], func(o *procedure) bool { return slices.Equal(o.args, n.args) }) {
			n.oid = firstProcedure + uint32(len(p.all))
			p.all = append(p.all, &n)
			p.byName[n.name] = append(p.byName[n.name], &n)
		}
	}
	for _, name := range function.Names() {
		for _, f := range function.Scalars(name) {
			result := kind(f.Result)
			if f.OID != 0 {
				result = f.OID
			}
			add(procedure{name: name, kind: "f", result: result, variadic: f.More, acceptsNulls: f.Nulls, volatile: f.Volatile}, f.Args)
		}
		for _, f := range function.Aggregates(name) {
			add(procedure{name: name, kind: "a", result: kind(f.Result), acceptsNulls: true}, f.Args)
		}
		for _, f := range function.Windows(name) {
			add(procedure{name: name, kind: "w", result: kind(f.Result)}, f.Args)
		}
	}
	// Functions that package function does not have.
	add(procedure{name: "now", kind: "f", result: value.TimestampTZ.Info().OID}, nil)
	for _, k := range []value.Kind{value.Int4, value.Int8} {
		add(procedure{name: "generate_series", kind: "f", result: k.Info().OID, returnsSet: true}, []value.Kind{k, k})
	}
	names := make([]string, 0, len(functions))
	for name := range functions {
		if !strings.Contains(name, " ") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		for _, f := range functions[name] {
			add(procedure{name: name, kind: "f", result: TypeOID(f.result)}, f.args)
		}
	}
	p.addInternal()
	return p
})

// addInternal adds the input, output and handler functions that types and access methods refer to.
func (p *procedures) addInternal() {
	add := func(name string, result uint32, args ...uint32) {
		if p.internal[name] == 0 && name != "-" {
			n := &procedure{oid: firstProcedure + uint32(len(p.all)), name: name, kind: "f", args: args, result: result}
			p.all, p.byName[name], p.internal[name] = append(p.all, n), append(p.byName[name], n), n.oid
		}
	}
	add("heap_tableam_handler", typeInternal, typeInternal)
	for line := range strings.Lines(typesText) {
		f := strings.Fields(line)
		own, in := genericType(f), []uint32{}
		if own != parseOID(f[0]) || f[14] != "-" || own == typeRecord { // they depend on the element type or on the modifier
			in = []uint32{typeOID, value.Int4.Info().OID}
		}
		add(f[9], typeInternal, typeInternal)
		add(f[10], own, append([]uint32{typeCstring}, in...)...)
		add(f[11], typeCstring, own)
		add(f[12], own, append([]uint32{typeInternal}, in...)...)
		add(f[13], 17, own)
		add(f[14], value.Int4.Info().OID, types[typeCstring].list)
		add(f[15], typeCstring, value.Int4.Info().OID)
		add(f[16], value.Bool.Info().OID, typeInternal)
	}
	for _, m := range opclass.Methods {
		add(m.Handler, typeInternal, typeInternal)
	}
	add(callHandler, typesByName["language_handler"].oid)
	add(inlineHandler, typesByName["void"].oid, typeInternal)
	add(validator, typesByName["void"].oid, typeOID)
	for _, name := range routine.Estimators {
		add(name, value.Float8.Info().OID, typeInternal)
	}
	add("enum_in", typeAnyEnum, typeCstring, typeOID)
	add("enum_out", typeCstring, typeAnyEnum)
	add("enum_recv", typeAnyEnum, typeInternal, typeOID)
	add("enum_send", value.Bytea.Info().OID, typeAnyEnum)
	add("domain_in", typeAny, typeCstring, typeOID, value.Int4.Info().OID)
	add("domain_recv", typeAny, typeInternal, typeOID, value.Int4.Info().OID)
}

// genericType returns the type that a type's input function returns. f is a line of types.txt. Arrays share a function,
// as ranges do.
func genericType(f []string) uint32 {
	switch f[10] {
	case "array_in":
		return typeAnyArray
	case "range_in":
		return typeAnyRange
	case "multirange_in":
		return typeMultirange
	}
	return parseOID(f[0])
}

// argumentTypes returns the SQL names of the argument types.
func (p *procedure) argumentTypes() string {
	list := make([]string, len(p.args))
	for i, a := range p.args {
		list[i] = types[a].sqlName
	}
	if p.variadic {
		list[len(list)-1] = "VARIADIC " + list[len(list)-1]
	}
	return strings.Join(list, ", ")
}

// resultType returns the SQL name of the result type.
func (p *procedure) resultType() string {
	if p.returnsSet {
		return "SETOF " + types[p.result].sqlName
	}
	return types[p.result].sqlName
}

// fillProc adds the rows of pg_proc.
func fillProc(w *pgCatalog, add func(row)) {
	fillCreatedFunctions(w, add)
	if !w.builtIn {
		return
	}
	for _, p := range w.procedures.all {
		r := row{
			"oid": p.oid, "proname": p.name, "pronamespace": namespaces[Catalog], "proowner": ownerOID, "prolang": 12, "procost": 1, "prokind": p.kind,
			"proisstrict": !p.acceptsNulls, "proretset": p.returnsSet, "provolatile": map[bool]string{false: "i", true: "v"}[p.volatile], "proparallel": "s", "pronargs": len(p.args), "prorettype": p.result,
			"proargtypes": joinInts(len(p.args), func(i int) int { return int(p.args[i]) }), "prosrc": p.name,
		}
		if p.variadic {
			r["provariadic"] = typeAny
		}
		add(r)
	}
}

// keywordsText has the keywords of the grammar. A line has the category, whether the keyword can be a column
// label without AS, and the keywords.
//
//go:embed keywords.txt
var keywordsText string

// fillKeywords adds the rows of pg_get_keywords().
func fillKeywords(_ *pgCatalog, add func(row)) {
	categories := map[string]string{
		"C": "unreserved (cannot be function or type name)", "R": "reserved", "T": "reserved (can be function or type name)", "U": "unreserved",
	}
	for line := range strings.Lines(keywordsText) {
		f := strings.Fields(line)
		label, bare := "requires AS", f[1] == "true"
		if bare {
			label = "can be bare label"
		}
		for _, word := range f[2:] {
			add(row{"word": word, "catcode": f[0], "barelabel": bare, "catdesc": categories[f[0]], "baredesc": label})
		}
	}
}
