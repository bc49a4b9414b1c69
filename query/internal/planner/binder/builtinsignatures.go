package binder

import (
	_ "embed"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A created routine competes with the built-in ones as PostgreSQL declares them. The implementations here cannot tell that: one of them
// often stands for several declarations, as the comparison of bigints does for that of an integer with a bigint.

// builtInSignaturesText has a line for each name of a function or an operator, with the types of each overload in parentheses. "..." follows
// the type of variadic arguments, and "=" that of a parameter with a default. TestBuiltInSignatures records it.
//
//go:embed builtinsignatures.txt
var builtInSignaturesText string

// builtInSignatures has a function for each line, so that only the lines that are needed are parsed.
var builtInSignatures = sync.OnceValue(func() map[string]func() []*catalog.Function {
	all := map[string]func() []*catalog.Function{}
	for line := range strings.Lines(builtInSignaturesText) {
		name, signatures, _ := strings.Cut(line, " ")
		all[name] = sync.OnceValue(func() (list []*catalog.Function) {
			for text := range strings.FieldsSeq(signatures) {
				if f := parseSignature(name, strings.Trim(text, "()")); f != nil {
					list = append(list, f)
				}
			}
			return list
		})
	}
	return all
})

// builtInOverloads returns the declarations of the built-in functions or operators with a name. They have only parameters. The result must
// not be changed.
func builtInOverloads(name string) []*catalog.Function {
	if list := builtInSignatures()[name]; list != nil {
		return list()
	}
	return nil
}

// HasBuiltInOverloads reports whether a created function with a name can take over the call of a built-in one.
func HasBuiltInOverloads(name string) bool { return builtInSignatures()[name] != nil }

// isBuiltInOverload reports whether f is from builtInOverloads.
func isBuiltInOverload(f *catalog.Function) bool { return f.Language == builtInLanguage }

const builtInLanguage = "built in"

// parseSignature returns nil for an overload with a type that PhantomDB lacks.
func parseSignature(name, types string) *catalog.Function {
	f, names := &catalog.Function{Name: name, Namespace: system.Catalog, Language: builtInLanguage}, function.ParameterNames(name)
	for i, text := range strings.FieldsFunc(types, func(r rune) bool { return r == ',' }) {
		var a catalog.Argument
		text, hasDefault := strings.CutSuffix(text, "=")
		text, isVariadic := strings.CutSuffix(text, "...")
		if hasDefault {
			a.Default = "null" // only its presence counts
		}
		if isVariadic {
			f.Modes = strings.Repeat(string(catalog.In), i) + string(catalog.Variadic)
		}
		if i < len(names) {
			a.Name = names[i]
		}
		a.SQL = text
		if !strings.HasPrefix(text, "any") {
			t, ok := builtInType(text)
			if !ok {
				return nil
			}
			a.Type = signatureType(t)
		}
		f.Args = append(f.Args, a)
	}
	return f
}

// builtInType returns a type by its name in pg_type, which "[]" can follow.
func builtInType(name string) (value.Type, bool) {
	if element, isArray := strings.CutSuffix(name, "[]"); isArray {
		t, ok := builtInType(element)
		return value.ArrayOf(t), ok
	}
	switch name {
	case "varchar":
		return value.Varchar, true
	case "bpchar":
		return plan.Bpchar, true
	case "record":
		return value.AnyRecord, true
	}
	if k := typeNames[name]; k != value.Null {
		return value.Type{Kind: k}, true
	}
	return system.Type(name)
}
