package ddl

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
)

// Formats before 4 stored a bpchar in the signature of a function as a text. The statement that has created such a function
// must still replace it, and its signature must still name it.

// bindFunction binds a CREATE FUNCTION, with the signature under which it is stored.
func (ch *Change) bindFunction(schema *catalog.Schema, s *pgquery.CreateFunctionStmt) (*catalog.Function, error) {
	schema = schema.WithLocale(ch.locale())
	former := proto.CloneOf(s)
	differs := bpcharToText(former.ReturnType)
	for _, p := range former.Parameters {
		differs = bpcharToText(p.GetFunctionParameter().ArgType) || differs
	}
	f, err := binder.BindCreateFunction(schema, ch.sql, s)
	if err != nil {
		return nil, err
	}
	old := schema.Functions[f.Key()]
	f.WholeTypes = old == nil || old.WholeTypes
	if !differs || !s.Replace || old != nil && forbiddenChange(old, f) == "" {
		return f, nil
	}
	if g, err := binder.BindCreateFunction(schema, ch.sql, former); err == nil {
		if o := schema.Functions[g.Key()]; o != nil && !o.WholeTypes && (old == nil || old == o) {
			return g, nil
		}
	}
	return f, nil
}

// withArgumentTypes returns the functions of a list whose input parameters have some types.
func (ch *Change) withArgumentTypes(schema *catalog.Schema, list []*catalog.Function, types []*pgquery.Node) (found []*catalog.Function, err error) {
	differs := func(f *catalog.Function) bool {
		var same bool
		same, err = binder.HasArgumentTypes(schema, ch.sql, f, types) // whose error is the same for each f
		return !same
	}
	if found = slices.DeleteFunc(slices.Clone(list), differs); len(found) > 0 || err != nil {
		return found, err
	}
	types = slices.Clone(types)
	for i := range types {
		types[i] = proto.CloneOf(types[i])
		bpcharToText(types[i].GetTypeName())
	}
	found = slices.DeleteFunc(slices.Clone(list), func(f *catalog.Function) bool { return f.WholeTypes || differs(f) })
	return found, err
}

// bpcharToText changes the name of a bpchar without a length, or of an array of them, to that of text. It reports whether n, which may be
// nil, was such a name.
func bpcharToText(n *pgquery.TypeName) bool {
	if n == nil || n.PctType || len(n.Typmods) > 0 {
		return false
	}
	if namespace, name := parse.QualifiedName(n.Names); name != "bpchar" || namespace != "" && namespace != system.Catalog {
		return false
	}
	n.Names[len(n.Names)-1] = pgquery.MakeStrNode("text")
	return true
}
