package extension

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/value"
)

// An Extension is what CREATE EXTENSION can install.
type Extension struct {
	Name, Version, Comment string
	// IsBuiltIn says that releases up to 0.4.0 had it without CREATE EXTENSION. What they had still works so.
	IsBuiltIn bool
	Members   []Member
}

// PLpgSQL is installed in each database.
var PLpgSQL = &Extension{Name: "plpgsql", Version: "1.0", Comment: "PL/pgSQL procedural language", IsBuiltIn: true}

// All are in the order of their names.
var All = []*Extension{
	{"bloom", "1.0", "bloom access method - signature file based index", false, nil}, // migrations install it; its indexes are refused
	{"btree_gin", "1.3", "support for indexing common datatypes in GIN", false, nil},
	{"btree_gist", "1.7", "support for indexing common datatypes in GiST", false, nil},
	{"citext", "1.6", "data type for case-insensitive character strings", false, citextMembers()},
	{"fuzzystrmatch", "1.1", "determine similarities and distance between strings", false, fuzzyMembers},
	{"hstore", "1.8", "data type for storing sets of (key, value) pairs", false, hstoreMembers},
	{"ltree", "1.2", "data type for hierarchical tree-like structures", false, ltreeMembers()},
	{"pg_stat_statements", "1.10", "track planning and execution statistics of all SQL statements executed", true, nil},
	{"pg_trgm", "1.6", "text similarity measurement and index searching based on trigrams", false, trigramMembers},
	{"pgcrypto", "1.3", "cryptographic functions", true, cryptoMembers},
	PLpgSQL,
	{"unaccent", "1.1", "text search dictionary that removes accents", false, unaccentMembers},
	{"uuid-ossp", "1.1", "generate universally unique identifiers (UUIDs)", true, uuidMembers},
}

// Find returns an extension, nil if there is none.
func Find(name string) *Extension {
	if i := slices.IndexFunc(All, func(e *Extension) bool { return e.Name == name }); i >= 0 {
		return All[i]
	}
	return nil
}

// FindMember returns the member of an extension with a signature, nil if there is none.
func FindMember(extension, signature string) *Member {
	if e := Find(extension); e != nil {
		if i := slices.IndexFunc(e.Members, func(m Member) bool { return m.Signature == signature }); i >= 0 {
			return &e.Members[i]
		}
	}
	return nil
}

// Providing returns the name of an extension that has a function, empty if there is none.
func Providing(function string) string {
	for _, e := range All {
		if slices.ContainsFunc(e.Members, func(m Member) bool { return !m.IsHidden && m.Name() == function }) {
			return e.Name
		}
	}
	return ""
}

type args = []value.Value

// A Member is a function of an extension. One of Call, SlowCall, SQL, Comparison and IsAggregate implements it.
type Member struct {
	// Signature has the names of pg_type, as in "each(hs hstore, out key text, out value text) setof record".
	Signature string
	// Operators are the symbols that call it, with blanks between them. IsCast says that an explicit cast does.
	Operators string
	IsCast    bool
	// IsHidden says that only the SQL of other members can call it.
	IsHidden bool
	// Volatility is empty for immutable. Nulls says that it is not strict.
	Volatility string
	Nulls      bool

	Call func(a args) (value.Value, error)
	// SlowCall is for a function whose time is not linear in the size of its arguments.
	SlowCall func(p *interrupt.Poller, a args) (value.Value, error)
	// SQL has an expression of $1, $2 and so on for each column of the result. It can use built-in functions, and a member with a Call as
	// extension.name. If $1 is a row, one more parameter has the names of its fields.
	SQL string
	// Comparison is the built-in operator that it stands for, and IsAggregate says that it is the built-in aggregate with its name.
	Comparison  string
	IsAggregate bool
}

// A Parameter is a part of a signature. Its name can be empty.
type Parameter struct {
	Name, Type string
	IsOutput   bool
}

// Name returns the name of the function.
func (m *Member) Name() string {
	name, _, _ := strings.Cut(m.Signature, "(")
	return name
}

// Parameters returns its parameters.
func (m *Member) Parameters() (list []Parameter) {
	all, _, _ := strings.Cut(m.Signature[len(m.Name())+1:], ")")
	for text := range strings.FieldsFuncSeq(all, func(r rune) bool { return r == ',' }) {
		text, isOutput := strings.CutPrefix(strings.TrimSpace(text), "out ")
		at := strings.IndexByte(text, ' ')
		list = append(list, Parameter{text[:max(at, 0)], text[at+1:], isOutput})
	}
	return list
}

// Result returns the type of its result.
func (m *Member) Result() (typeName string, isSet bool) {
	_, result, _ := strings.Cut(m.Signature, ") ")
	return strings.CutPrefix(result, "setof ")
}

// TypeOf returns a type of a signature, without the identity that an extension's type has in a database. It is zero for anyelement.
func TypeOf(name string) value.Type {
	if element, ok := strings.CutSuffix(name, "[]"); ok {
		return value.ArrayOf(TypeOf(element))
	}
	for k := range value.Kinds() {
		if k.Info().Name == name {
			return value.Type{Kind: k}
		}
	}
	return map[string]value.Type{"record": value.AnyRecord, "regdictionary": {Kind: value.Int8, OID: 3769}}[name]
}

// comparisons returns the members that compare two values of a type. affix encloses the symbols of the operators that order them.
func comparisons(typeName, affix string) []Member {
	signature := func(suffix, result string) string {
		return typeName + "_" + suffix + "(" + typeName + ", " + typeName + ") " + result
	}
	list := []Member{
		{Signature: signature("cmp", "int4"), Call: func(a args) (value.Value, error) { return integer(value.Compare(a[0], a[1])) }},
		{Signature: signature("eq", "bool"), Operators: "=", Comparison: "="},
		{Signature: signature("ne", "bool"), Operators: "<>", Comparison: "<>"},
	}
	for _, o := range [][2]string{{"lt", "<"}, {"le", "<="}, {"gt", ">"}, {"ge", ">="}} {
		list = append(list, Member{Signature: signature(o[0], "bool"), Operators: affix + o[1] + affix, Comparison: o[1]})
	}
	return list
}

func integer(n int) (value.Value, error) {
	return value.Cast(value.NewInt(value.Int8, int64(n)), value.Type{Kind: value.Int4})
}

func boolean(b bool) (value.Value, error) { return value.NewBool(b), nil }

// arrayOf returns an array with an element for each item.
func arrayOf[T any](items []T, element func(T) value.Value, dimensions ...value.Dimension) (value.Value, error) {
	list := make(args, len(items))
	for i, item := range items {
		list[i] = element(item)
	}
	return value.NewArray(list, dimensions...), nil
}
