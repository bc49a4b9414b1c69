package opclass

import (
	"cmp"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
	"github.com/phantomdb/phantomdb/query/internal/schema/inverted"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Method is an index access method.
type Method struct {
	Name, Handler string
	OID           int
	// These say which clauses it accepts. Parameters are those of WITH.
	IsMulticolumn, CanInclude bool
	Parameters                []string
}

// The names of the methods. Only BTree accepts UNIQUE and sort orders.
const (
	BTree  = "btree"
	Hash   = "hash"
	GIN    = "gin"
	GiST   = "gist"
	SPGiST = "spgist"
	BRIN   = "brin"
)

// Methods are in the order of their OIDs.
var Methods = []Method{
	{BTree, "bthandler", 403, true, true, []string{"fillfactor", "deduplicate_items"}},
	{Hash, "hashhandler", 405, false, false, []string{"fillfactor"}},
	{GiST, "gisthandler", 783, true, true, []string{"fillfactor", "buffering"}},
	{GIN, "ginhandler", 2742, true, false, []string{"fastupdate", "gin_pending_list_limit"}},
	{BRIN, "brinhandler", 3580, true, false, []string{"pages_per_range", "autosummarize"}},
	{SPGiST, "spghandler", 4000, false, true, []string{"fillfactor"}},
}

// FindMethod returns a method, nil if there is none.
func FindMethod(name string) *Method {
	if i := slices.IndexFunc(Methods, func(m Method) bool { return m.Name == name }); i >= 0 {
		return &Methods[i]
	}
	return nil
}

// A Class is an operator class.
type Class struct {
	Method, Name string
	// Kind is that of the values. Element restricts arrays, unless it is Null.
	Kind, Element value.Kind
	Extension     string
	IsDefault     bool
	// Scheme gives the terms of a column of an inverted index.
	Scheme inverted.Scheme
	// Parameters can follow the name. They tune PostgreSQL's structures, and are only shown.
	Parameters []string
}

// IsInverted reports whether the class needs an inverted index.
func (c *Class) IsInverted() bool { return c.Method == GIN || c.Scheme != inverted.Scalars }

// All returns the classes.
var All = sync.OnceValue(func() []*Class {
	signature := []string{"siglen"}
	list := []*Class{
		{Method: GIN, Name: "array_ops", Kind: value.Array, IsDefault: true},
		{Method: GIN, Name: "jsonb_ops", Kind: value.JSONB, IsDefault: true},
		{Method: GIN, Name: PathsOnly, Kind: value.JSONB},
		{Method: GIN, Name: "tsvector_ops", Kind: value.TSVector, IsDefault: true},
		{Method: GiST, Name: "tsvector_ops", Kind: value.TSVector, IsDefault: true, Parameters: signature},
		{Method: GiST, Name: "tsquery_ops", Kind: value.TSQuery, IsDefault: true, Scheme: inverted.NoTerms},
		{Method: GiST, Name: "point_ops", Kind: value.Point, IsDefault: true, Scheme: inverted.NoTerms},
		{Method: SPGiST, Name: "quad_point_ops", Kind: value.Point, IsDefault: true, Scheme: inverted.NoTerms},
		{Method: SPGiST, Name: "kd_point_ops", Kind: value.Point, Scheme: inverted.NoTerms},
		{Method: SPGiST, Name: "text_ops", Kind: value.Text, IsDefault: true, Scheme: inverted.Scalars},
		{Method: GiST, Name: "inet_ops", Kind: value.Inet, Scheme: inverted.Networks},
		{Method: SPGiST, Name: "inet_ops", Kind: value.Inet, IsDefault: true, Scheme: inverted.Networks},
		{Method: BRIN, Name: "inet_inclusion_ops", Kind: value.Inet, IsDefault: true, Scheme: inverted.Networks},
		{Method: BTree, Name: "citext_pattern_ops", Kind: value.CIText, Extension: "citext", Scheme: inverted.Scalars},
		{Method: GIN, Name: "gin_trgm_ops", Kind: value.Text, Extension: "pg_trgm", Scheme: inverted.Trigrams},
		{Method: GiST, Name: "gist_trgm_ops", Kind: value.Text, Extension: "pg_trgm", Scheme: inverted.Trigrams, Parameters: signature},
		{Method: GIN, Name: "gin_hstore_ops", Kind: value.HStore, Extension: "hstore", IsDefault: true, Scheme: inverted.Pairs},
		{Method: GiST, Name: "gist_hstore_ops", Kind: value.HStore, Extension: "hstore", IsDefault: true, Scheme: inverted.Pairs, Parameters: signature},
		{Method: GiST, Name: "gist_ltree_ops", Kind: value.LTree, Extension: "ltree", IsDefault: true, Scheme: inverted.Labels, Parameters: signature},
		{Method: GiST, Name: "gist__ltree_ops", Kind: value.Array, Element: value.LTree, Extension: "ltree", IsDefault: true, Scheme: inverted.Labels, Parameters: signature},
	}
	for k := range value.Kinds() {
		if !k.Info().Unordered {
			list = append(list, scalarClasses(k)...)
		}
	}
	return list
})

// PathsOnly is the class of inverted.Column.PathsOnly.
const PathsOnly = "jsonb_path_ops"

// scalarClasses returns the classes of an ordered kind.
func scalarClasses(k value.Kind) (list []*Class) {
	add := func(method, name, extension string, isDefault bool, parameters ...string) {
		list = append(list, &Class{Method: method, Name: name + "_ops", Kind: k, Extension: extension, IsDefault: isDefault, Scheme: inverted.Scalars, Parameters: parameters})
	}
	name := cmp.Or(k.Info().Name, k.String())
	if k.IsMultirange() {
		name = "multirange"
	} else if k.Subtype() != value.Null {
		name = "range"
	}
	for _, method := range []string{BTree, Hash} {
		add(method, name, k.Info().Extension, true)
		// All strings are sorted byte by byte here, so an index finds the same rows with each of these.
		for _, other := range map[value.Kind][]string{value.Text: {"text_pattern", "varchar_pattern", "varchar", "name"}, value.Char: {"bpchar_pattern"}}[k] {
			add(method, other, "", false)
		}
	}
	if k.Subtype() != value.Null {
		for _, c := range [][2]string{{GiST, "_ops"}, {SPGiST, "_ops"}, {BRIN, "_inclusion_ops"}} {
			list = append(list, &Class{Method: c[0], Name: name + c[1], Kind: k, IsDefault: true, Scheme: inverted.Ranges})
		}
		return list
	}
	if k.Info().Extension != "" || slices.Contains([]value.Kind{value.Array, value.Record, value.JSONB, value.TSVector, value.TSQuery}, k) {
		return list
	}
	add(GIN, name, "btree_gin", true)
	add(GiST, "gist_"+name, "btree_gist", true)
	if k != value.Bool && k != value.Enum && k != value.Money && k != value.CIDR {
		add(BRIN, name+"_minmax", "", k != value.Inet)
		add(BRIN, name+"_minmax_multi", "", false, "values_per_range")
		add(BRIN, name+"_bloom", "", false, "n_distinct_per_range", "false_positive_rate")
	}
	return list
}

// fit returns 2 if the class is for a type, 1 if it takes its values without a conversion, and otherwise 0.
func (c *Class) fit(t value.Type) int {
	k := t.Kind
	if k == value.Text && t.Fixed {
		k = value.Char
	}
	switch {
	case k == c.Kind && (c.Element == value.Null || c.Element == t.Element):
		return 2
	case k == value.CIDR && c.Kind == value.Inet, k == value.CIText && c.Scheme == inverted.Trigrams:
		return 1
	case (c.Method == BTree || c.Method == Hash) && k.Info().Category == typeinfo.String && c.Kind.Info().Category == typeinfo.String && c.Extension == "":
		return 1
	}
	return 0
}

// Find returns the class of a method that has a name and accepts a type, or without a name the type's default.
func Find(method, name string, t value.Type) (best *Class) {
	bestFit := 0
	for _, c := range All() {
		if c.Method == method && (c.Name == name || (name == "" && c.IsDefault)) && c.fit(t) > bestFit {
			best, bestFit = c, c.fit(t)
		}
	}
	return best
}

// Named returns a class of a method, nil if there is none.
func Named(method, name string) *Class {
	if i := slices.IndexFunc(All(), func(c *Class) bool { return c.Method == method && c.Name == name }); i >= 0 {
		return All()[i]
	}
	return nil
}
