package system

import (
	"cmp"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// delimiter returns the character between the elements of an array of the type.
func (d *typeInfo) delimiter() string {
	if d.name == "box" || d.name == "_box" {
		return ";"
	}
	return ","
}

// ranges has the OIDs of PostgreSQL's range types, which tables cannot have, each with its subtype, its multirange type
// and the operator class of its subtype.
var ranges = [][4]int{
	{3904, 23, 4451, 1978}, {3906, 1700, 4532, 3125}, {3908, 1114, 4533, 3128}, {3910, 1184, 4534, 3127}, {3912, 1082, 4535, 3122}, {3926, 20, 4536, 3124},
}

// fillRange adds the rows of pg_range.
func fillRange(_ *pgCatalog, add func(row)) {
	for _, r := range ranges {
		add(row{"rngtypid": r[0], "rngsubtype": r[1], "rngmultitypid": r[2], "rngsubopc": r[3]})
	}
}

// className returns the name of the B-tree operator class of a kind.
func className(k value.Kind) string { return cmp.Or(k.Info().Name, k.String()) + "_ops" }

// fillOperatorClass adds the rows of pg_opclass.
func fillOperatorClass(_ *pgCatalog, add func(row)) {
	for k := range value.Kinds() {
		if info := k.Info(); info.Class != 0 {
			add(row{
				"oid": info.Class, "opcmethod": btreeOID, "opcname": className(k), "opcnamespace": namespaces[Catalog], "opcowner": ownerOID, "opcfamily": info.Family,
				"opcintype": info.OID, "opcdefault": true,
			})
		}
	}
}

// fillOperatorFamily adds the rows of pg_opfamily. A family with one class has its name.
func fillOperatorFamily(_ *pgCatalog, add func(row)) {
	names := map[int]string{434: "datetime_ops", 1970: "float_ops", 1974: "network_ops", 1976: "integer_ops"}
	for k := range value.Kinds() {
		if family := k.Info().Family; family != 0 {
			names[family] = cmp.Or(names[family], className(k))
		}
	}
	for _, oid := range slices.Sorted(maps.Keys(names)) {
		add(row{"oid": oid, "opfmethod": btreeOID, "opfname": names[oid], "opfnamespace": namespaces[Catalog], "opfowner": ownerOID})
	}
}

// operatorClassOf returns the OID of the operator class by which an index orders a type, 0 if there is none.
func operatorClassOf(t value.Type) int {
	if t.Fixed {
		return value.Char.Info().Class
	}
	return t.Kind.Info().Class
}
