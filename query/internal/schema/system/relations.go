package system

import (
	"cmp"
	_ "embed"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// The names of the schemas.
const (
	Catalog     = "pg_catalog"
	Information = "information_schema"
	Public      = "public"
)

// namespaces has the OIDs of the schemas that each database begins with.
var namespaces = map[string]uint32{Catalog: 11, Information: 13207, Public: 2200}

// A Relation is a table or a view of the system catalog or of the information schema.
type Relation struct {
	Schema, Name string
	Columns      []Column

	oid  uint32
	view bool
}

// A Column is a column of a Relation.
type Column struct {
	Name    string
	Type    value.Type
	NotNull bool
}

//go:embed relations.txt
var relationsText string

// relations has all relations by qualified name, and sortedRelations in the order of relations.txt.
var relations, sortedRelations = func() (map[string]*Relation, []*Relation) {
	all, list := map[string]*Relation{}, []*Relation(nil)
	for line := range strings.Lines(relationsText) {
		head, columns, _ := strings.Cut(strings.TrimSpace(line), ": ")
		f := strings.Fields(head)
		r := &Relation{Schema: f[2], Name: f[3], oid: parseOID(f[0]), view: f[1] == "v"}
		for column := range strings.SplitSeq(columns, ", ") {
			name, typ, _ := strings.Cut(column, " ")
			typ, notNull := strings.CutSuffix(typ, "!")
			r.Columns = append(r.Columns, Column{name, typesByName[typ].valueType(), notNull})
		}
		all[r.Schema+"."+r.Name], list = r, append(list, r)
	}
	return all, list
}()

// Find returns a relation, nil if there is none of that name. The default schema is pg_catalog.
func Find(schema, name string) *Relation {
	if schema == "" {
		schema = Catalog
	}
	return relations[schema+"."+name]
}

// A Place identifies a column for clients: the OID of its table and its number there, from 1. The zero Place
// means that a result column is not a table's column.
type Place struct {
	Table  uint32
	Column int16
}

// Place returns the table OID and column number of a column, whose index counts from 0.
func (r *Relation) Place(column int) Place { return Place{r.oid, int16(column + 1)} }

// SequenceOID returns the OID of a sequence.
func SequenceOID(q *catalog.Sequence) uint32 { return firstOID + cmp.Or(q.Number, q.ID)*tableOIDs }

// SequenceByOID returns a sequence, nil if there is none.
func SequenceByOID(s *catalog.Schema, oid int64) *catalog.Sequence {
	if o := pgCatalogOf(s).relationByOID(uint32(oid)); o != nil {
		return o.sequence
	}
	return nil
}

// FindSequence returns a sequence by its name as SQL, which may be qualified and quoted. It returns nil if there is
// none.
func FindSequence(s *catalog.Schema, name string) *catalog.Sequence {
	schema, name := catalog.SplitRelationLiteral(name)
	return s.Sequence(s.Lookup(schema, name))
}

// RelationName returns the name of a relation by its OID, empty if there is none.
func RelationName(s *catalog.Schema, oid int64) string {
	if o := pgCatalogOf(s).relationByOID(uint32(oid)); o != nil {
		return o.name
	}
	return ""
}

// PlaceOf returns the place of a column of a user's table. The column is counted from 0.
func PlaceOf(t *catalog.Table, column int) Place {
	return Place{tableOID(t), int16(t.ColumnNumber(column))}
}

// DependsOnPath reports whether the rows depend on the search path: those that show expressions do.
func (r *Relation) DependsOnPath() bool {
	switch r.Name {
	case "pg_type", "pg_indexes", "pg_policies", "pg_views", "pg_matviews", "check_constraints", "columns", "domains", "parameters", "triggers", "views":
		return true
	}
	return false
}

// Rows computes the rows of the relation for a schema. It returns nil for a relation that is always empty, or whose rows
// are a fact: see FactsOf. The rows are those that a superuser sees.
func (r *Relation) Rows(s *catalog.Schema) [][]value.Value {
	rows := r.RowsWithAudience(s)
	for i := range rows {
		rows[i] = rows[i][:len(r.Columns)]
	}
	return rows
}

// RowsWithAudience is Rows with two more columns if the relation IsFiltered. They are arguments of InAudience: for the row, and for
// the columns that only owners see.
func (r *Relation) RowsWithAudience(s *catalog.Schema) (rows [][]value.Value) {
	fill := rowFunctions[r.Schema+"."+r.Name]
	if fill == nil {
		return nil
	}
	return r.withAudience().rows(func(add func(row)) { fill(pgCatalogOf(s).withAll(), add) })
}

// zeroRows are the relations whose counters are 0 because there is nothing to count.
var zeroRows = map[string]bool{"pg_stat_bgwriter": true, "pg_stat_archiver": true, "pg_stat_wal": true}

// RowsOf converts rows of a relation of pg_catalog, each with values by column name. Missing columns are null, or
// zero if they are NOT NULL.
func RowsOf(name string, list []map[string]any) [][]value.Value {
	return Find(Catalog, name).rows(func(add func(row)) {
		for _, r := range list {
			add(r)
		}
	})
}

// CounterRows is RowsOf with 0 for missing numbers.
func CounterRows(name string, list []map[string]any) [][]value.Value {
	rows := RowsOf(name, list)
	Find(Catalog, name).zeroNumbers(rows)
	return rows
}

// zeroNumbers replaces the nulls in numeric columns by 0.
func (r *Relation) zeroNumbers(rows [][]value.Value) {
	for i, c := range r.Columns {
		for _, r := range rows {
			if k := c.Type.Kind; r[i].IsNull() && (k.Integer() || k == value.Float4 || k == value.Float8 || k == value.Numeric) {
				r[i] = zeroValue(k)
			}
		}
	}
}

// rows converts the rows that fill adds.
func (r *Relation) rows(fill func(add func(row))) (rows [][]value.Value) {
	appendRow := r.rowAppender()
	fill(func(fields row) { rows = append(rows, appendRow(nil, fields)) })
	return rows
}

// rowAppender returns a function that appends a value for each column. Columns that a row does not set are null, or zero if they are NOT NULL.
func (r *Relation) rowAppender() func(values, row) values {
	places, defaults := make(map[string]int, len(r.Columns)), make(values, len(r.Columns))
	for i, c := range r.Columns {
		places[c.Name] = i
		if c.NotNull {
			defaults[i] = zeroValue(c.Type.Kind)
		}
	}
	if zeroRows[r.Name] {
		r.zeroNumbers([]values{defaults})
	}
	return func(list values, fields row) values {
		start := len(list)
		list = append(list, defaults...)
		for name, v := range fields {
			i, ok := places[name]
			if !ok {
				panic(fmt.Sprintf("system: relation %s has no column %s", r.Name, name))
			}
			list[start+i] = r.Columns[i].value(v)
		}
		return list
	}
}

// A row has values by column name. Missing columns are null or zero.
type row map[string]any

// rowFunctions compute the rows of relations for the objects in the scope of w. Relations that are not listed are empty.
var rowFunctions = map[string]func(w *pgCatalog, add func(row)){
	Catalog + ".pg_class":                        fillClass,
	Catalog + ".pg_attribute":                    fillAttribute,
	Catalog + ".pg_attrdef":                      fillDefault,
	Catalog + ".pg_inherits":                     fillInherits,
	Catalog + ".pg_partitioned_table":            fillPartitioned,
	Catalog + ".pg_statistic_ext":                fillStatisticsObjects,
	Catalog + ".pg_policy":                       fillPolicy,
	Catalog + ".pg_policies":                     fillPolicies,
	Catalog + ".pg_index":                        fillIndex,
	Catalog + ".pg_constraint":                   fillConstraint,
	Catalog + ".pg_type":                         fillType,
	Catalog + ".pg_enum":                         fillEnum,
	Information + ".domains":                     fillInfoDomains,
	Catalog + ".pg_proc":                         fillProc,
	Catalog + ".pg_get_keywords":                 fillKeywords,
	Catalog + ".pg_namespace":                    fillNamespace,
	Catalog + ".pg_am":                           fillAccessMethod,
	Catalog + ".pg_collation":                    fillCollation,
	Catalog + ".pg_tablespace":                   fillTablespace,
	Catalog + ".pg_tables":                       fillTables,
	Catalog + ".pg_trigger":                      fillTriggers,
	Catalog + ".pg_views":                        fillViews,
	Catalog + ".pg_matviews":                     fillMaterializedViews,
	Catalog + ".pg_rewrite":                      fillRewrite,
	Information + ".column_column_usage":         fillColumnUsage,
	Information + ".views":                       fillInfoViews,
	Catalog + ".pg_indexes":                      fillIndexes,
	Catalog + ".pg_sequence":                     fillSequence,
	Catalog + ".pg_sequences":                    fillSequences,
	Catalog + ".pg_depend":                       fillDepend,
	Catalog + ".pg_description":                  fillDescription,
	Catalog + ".pg_range":                        fillRange,
	Catalog + ".pg_opclass":                      fillOperatorClass,
	Catalog + ".pg_language":                     fillLanguage,
	Catalog + ".pg_extension":                    fillExtension,
	Catalog + ".pg_available_extensions":         fillAvailableExtensions,
	Catalog + ".pg_statio_user_tables":           fillUserTables,
	Catalog + ".pg_statio_all_tables":            fillUserTables,
	Catalog + ".pg_stat_bgwriter":                fillZeros,
	Catalog + ".pg_stat_archiver":                fillZeros,
	Catalog + ".pg_stat_wal":                     fillZeros,
	Catalog + ".pg_available_extensions()":       fillExtensionFiles,
	Catalog + ".pg_available_extension_versions": fillExtensionVersions,
	Catalog + ".pg_operator":                     fillOperator,
	Catalog + ".pg_aggregate":                    fillAggregate,
	Catalog + ".pg_cast":                         fillCast,
	Catalog + ".pg_opfamily":                     fillOperatorFamily,
	Catalog + ".pg_ts_parser":                    fillTextParsers,
	Catalog + ".pg_ts_template":                  fillTextTemplates,
	Catalog + ".pg_ts_dict":                      fillTextDictionaries,
	Catalog + ".pg_ts_config":                    fillTextConfigurations,
	Catalog + ".pg_ts_config_map":                fillTextMappings,
	Catalog + ".ts_token_type":                   fillTokenTypes,
	Information + ".routines":                    fillInfoRoutines,
	Information + ".routine_routine_usage":       fillRoutineUsage("routine"),
	Information + ".routine_sequence_usage":      fillRoutineUsage("sequence"),
	Information + ".routine_table_usage":         fillRoutineUsage("table"),
	Information + ".routine_column_usage":        fillRoutineUsage("column"),
	Information + ".parameters":                  fillInfoParameters,
	Information + ".triggers":                    fillInfoTriggers,
	Information + ".sequences":                   fillInfoSequences,
	Information + ".tables":                      fillInfoTables,
	Information + ".columns":                     fillInfoColumns,
	Information + ".table_constraints":           fillInfoConstraints,
	Information + ".key_column_usage":            fillInfoKeyColumns,
	Information + ".constraint_column_usage":     fillInfoConstraintColumns,
	Information + ".check_constraints":           fillInfoChecks,
	Information + ".referential_constraints":     fillInfoReferences,
	Information + ".schemata":                    fillInfoSchemata,
	Information + ".table_privileges":            fillTablePrivileges(true),
	Information + ".role_table_grants":           fillTablePrivileges(false),
	Information + ".column_privileges":           fillColumnPrivileges(true),
	Information + ".role_column_grants":          fillColumnPrivileges(false),
	Information + ".routine_privileges":          fillRoutinePrivileges(true),
	Information + ".role_routine_grants":         fillRoutinePrivileges(false),
	Catalog + ".pg_default_acl":                  fillDefaultAccess,
}

// zeroValue returns the value of a NOT NULL column that a row does not set.
func zeroValue(k value.Kind) value.Value {
	switch k {
	case value.Text:
		return value.NewText("")
	case value.Float4, value.Float8:
		return value.NewFloatOf(k, 0)
	case value.Numeric:
		return value.NewDecimal(value.Decimal{})
	case value.Array:
		return value.NewArray(nil)
	}
	return value.NewInt(k, 0)
}

// value converts a Go value to one of the column's type. It converts nil to null, and parses a string for an array column.
// For a column of privileges it wraps the string in an array of one element instead.
func (c *Column) value(v any) value.Value {
	text, ok := v.(string)
	switch {
	case !ok || c.Type.Kind != value.Array:
		return toValue(v, c.Type.Kind)
	case c.RoleNames() != "": // which converts it to an array of names
		return value.NewArray(values{value.NewText(text)})
	}
	return arrayOfText(text, c.Type)
}

// arrayOfText parses an array that this package has written.
func arrayOfText(text string, t value.Type) value.Value {
	v, err := value.Parse(text, t)
	if err != nil {
		panic("system: " + err.Error())
	}
	return v
}

// toValue converts a Go value to a value of kind k. It converts nil to null.
func toValue(v any, k value.Kind) value.Value {
	switch v := v.(type) {
	case bool:
		return value.NewBool(v)
	case int64:
		return value.NewInt(k, v)
	case int:
		if k.Layout() == value.LayoutFloats {
			return value.NewFloatOf(k, float64(v))
		}
		return value.NewInt(k, int64(v))
	case uint32:
		return value.NewInt(k, int64(v))
	case float64:
		return value.NewFloat(v)
	case string:
		return value.NewText(v)
	case audience:
		return v.encode()
	case value.Value:
		return v
	}
	return value.Value{}
}
