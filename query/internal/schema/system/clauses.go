package system

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// optionArray returns a list of name=value as an array, null if it is empty.
func optionArray(options []string) value.Value {
	var list values
	for _, o := range options {
		list = append(list, value.NewText(o))
	}
	if list == nil {
		return value.Value{}
	}
	return value.NewArray(list)
}

// describeClauses completes the row of pg_class for a table with catalog.Clauses, or for its index x.
func describeClauses(r row, t *table, x *index) {
	c := t.ShownClauses()
	options := c.Options
	if t.ManualStatistics && !slices.ContainsFunc(options, func(o string) bool { return strings.HasPrefix(o, "autovacuum_enabled=") }) {
		options = append([]string{"autovacuum_enabled=off"}, options...)
	}
	if c.Unlogged && !catalog.IsTemporary(t.schema) {
		r["relpersistence"] = "u"
	}
	if x == nil && !t.IsView() {
		r["reloptions"], r["relreplident"] = optionArray(options), cmp.Or(c.ReplicaIdentity, "d")
	}
}

// describeColumnClauses completes a row of pg_attribute.
func describeColumnClauses(r row, t *table, column int) {
	if column >= len(t.ShownClauses().Columns) {
		return
	}
	c := t.Clauses.Columns[column]
	r["attcompression"], r["attoptions"] = c.Compression, optionArray(c.Options)
	if n, err := strconv.Atoi(c.StatisticsTarget); err == nil {
		r["attstattarget"] = n
	}
	if c.Storage != "" {
		r["attstorage"] = c.Storage
	}
}

// statisticsOID returns the OID of a statistics object. They descend, since those of policies ascend.
func (t *table) statisticsOID(i int) uint32 { return ruleOffset + t.oid + uint32(tableOIDs-1-i) }

// fillStatisticsObjects adds the rows of pg_statistic_ext.
func fillStatisticsObjects(w *pgCatalog, add func(row)) {
	letters := strings.NewReplacer("ndistinct", "d", "dependencies", "f", "mcv", "m")
	for _, t := range w.tables {
		for i, o := range t.ShownClauses().Statistics {
			add(row{
				"oid": t.statisticsOID(i), "stxrelid": t.oid, "stxname": o.Name, "stxnamespace": w.namespaces[t.schema], "stxowner": t.Access.OwnerID(), "stxstattarget": -1,
				"stxkeys": joinInts(len(o.Columns), func(i int) int { return t.ColumnNumber(o.Columns[i]) }),
				"stxkind": "{" + cmp.Or(letters.Replace(strings.Join(o.Kinds, ",")), "d,f,m") + "}",
			})
		}
	}
}

// describeStatisticsObject returns pg_get_statisticsobjdef, or the function for its columns alone.
func describeStatisticsObject(onlyColumns bool) []catalogFunction {
	return []catalogFunction{{kindList{value.Int8}, text, func(w *pgCatalog, a values) (value.Value, error) {
		oid := uint32(a[0].Int())
		for _, t := range w.scopeOfOID(oid).tables {
			for i, o := range t.ShownClauses().Statistics {
				switch {
				case t.statisticsOID(i) != oid:
					continue
				case onlyColumns:
					return value.NewText(t.columnList(o.Columns)), nil
				}
				sql := "CREATE STATISTICS " + function.QuoteName(t.schema) + "." + function.QuoteName(o.Name)
				if o.Kinds != nil {
					sql += " (" + strings.Join(o.Kinds, ", ") + ")"
				}
				return value.NewText(sql + " ON " + t.columnList(o.Columns) + " FROM " + w.quotedName(&t.object)), nil
			}
		}
		return value.Value{}, nil
	}}}
}
