package system

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/virtualtable"
)

// A keyKind says how the value of a column leads to the owner of its row.
type keyKind byte

const (
	noKey           keyKind = iota
	ownOID                  // the OID of the owner, or of one of its parts
	optionalOID             // an ownOID, or 0
	parentOID               // an optionalOID, or the ownOID of the parent of the owner or of a foreign key
	dependedOnOID           // the OID of anything that the owner uses
	ownName                 // the name of the owner, or of one of its parts
	parentName              // an ownName, or the ownName of the parent of a foreign key
	typeOrArrayName         // an ownName, after an underscore for an array type
	constraintName          // an ownName, or a notNullName
	specificName            // the name of a function, an underscore and its OID
	namespaceKey            // the OID or the name of the owner's namespace
)

type keysByName = map[string]keyKind

var (
	tableKeys      = keysByName{"table_name": ownName, "table_schema": namespaceKey}
	constraintKeys = keysByName{"table_name": ownName, "constraint_name": constraintName, "table_schema": namespaceKey, "constraint_schema": namespaceKey}
	specificKeys   = keysByName{"specific_name": specificName, "specific_schema": namespaceKey}
	routineKeys    = keysByName{"routine_name": ownName, "specific_name": specificName, "routine_schema": namespaceKey, "specific_schema": namespaceKey}
)

// relationKeys has the key columns of all relations whose rows have owners. The fill functions of other relations get an empty scope.
var relationKeys = map[string]keysByName{
	Catalog + ".pg_class":              {"oid": ownOID, "reltype": optionalOID, "relname": ownName, "relnamespace": namespaceKey},
	Catalog + ".pg_attribute":          {"attrelid": ownOID},
	Catalog + ".pg_attrdef":            {"oid": ownOID, "adrelid": ownOID},
	Catalog + ".pg_inherits":           {"inhrelid": ownOID, "inhparent": parentOID},
	Catalog + ".pg_partitioned_table":  {"partrelid": ownOID},
	Catalog + ".pg_statistic_ext":      {"oid": ownOID, "stxrelid": ownOID},
	Catalog + ".pg_policy":             {"oid": ownOID, "polrelid": ownOID},
	Catalog + ".pg_policies":           {"tablename": ownName, "schemaname": namespaceKey},
	Catalog + ".pg_index":              {"indexrelid": ownOID, "indrelid": ownOID},
	Catalog + ".pg_constraint":         {"oid": ownOID, "conrelid": optionalOID, "contypid": optionalOID, "conindid": parentOID, "confrelid": parentOID, "conname": ownName, "connamespace": namespaceKey},
	Catalog + ".pg_type":               {"oid": ownOID, "typrelid": optionalOID, "typelem": optionalOID, "typarray": optionalOID, "typname": typeOrArrayName, "typnamespace": namespaceKey},
	Catalog + ".pg_enum":               {"enumtypid": ownOID},
	Catalog + ".pg_proc":               {"oid": ownOID, "proname": ownName, "pronamespace": namespaceKey},
	Catalog + ".pg_operator":           {"oid": ownOID, "oprname": ownName, "oprnamespace": namespaceKey},
	Catalog + ".pg_aggregate":          {"aggfnoid": ownOID},
	Catalog + ".pg_cast":               {"oid": ownOID},
	Catalog + ".pg_extension":          {"oid": ownOID, "extname": ownName},
	Catalog + ".pg_namespace":          {"oid": ownOID, "nspname": ownName},
	Catalog + ".pg_trigger":            {"oid": ownOID, "tgrelid": ownOID, "tgname": ownName},
	Catalog + ".pg_rewrite":            {"oid": ownOID, "ev_class": ownOID},
	Catalog + ".pg_sequence":           {"seqrelid": ownOID},
	Catalog + ".pg_depend":             {"objid": ownOID, "refobjid": dependedOnOID},
	Catalog + ".pg_description":        {"objoid": ownOID},
	Catalog + ".pg_tables":             {"tablename": ownName, "schemaname": namespaceKey},
	Catalog + ".pg_views":              {"viewname": ownName, "schemaname": namespaceKey},
	Catalog + ".pg_matviews":           {"matviewname": ownName, "schemaname": namespaceKey},
	Catalog + ".pg_sequences":          {"sequencename": ownName, "schemaname": namespaceKey},
	Catalog + ".pg_indexes":            {"tablename": ownName, "indexname": ownName, "schemaname": namespaceKey},
	Catalog + ".pg_statio_user_tables": {"relid": ownOID, "relname": ownName, "schemaname": namespaceKey},
	Catalog + ".pg_statio_all_tables":  {"relid": ownOID, "relname": ownName, "schemaname": namespaceKey},

	Information + ".tables":                  tableKeys,
	Information + ".columns":                 tableKeys,
	Information + ".views":                   tableKeys,
	Information + ".column_column_usage":     tableKeys,
	Information + ".table_privileges":        tableKeys,
	Information + ".role_table_grants":       tableKeys,
	Information + ".column_privileges":       tableKeys,
	Information + ".role_column_grants":      tableKeys,
	Information + ".table_constraints":       constraintKeys,
	Information + ".key_column_usage":        constraintKeys,
	Information + ".constraint_column_usage": {"table_name": parentName, "constraint_name": ownName, "constraint_schema": namespaceKey},
	Information + ".referential_constraints": {"unique_constraint_name": parentName, "constraint_name": ownName, "constraint_schema": namespaceKey},
	Information + ".check_constraints":       {"constraint_name": constraintName, "constraint_schema": namespaceKey},
	Information + ".triggers":                {"event_object_table": ownName, "trigger_name": ownName, "event_object_schema": namespaceKey, "trigger_schema": namespaceKey},
	Information + ".sequences":               {"sequence_name": ownName, "sequence_schema": namespaceKey},
	Information + ".domains":                 {"domain_name": ownName, "domain_schema": namespaceKey},
	Information + ".routines":                routineKeys,
	Information + ".routine_privileges":      routineKeys,
	Information + ".role_routine_grants":     routineKeys,
	Information + ".parameters":              specificKeys,
	Information + ".routine_routine_usage":   specificKeys,
	Information + ".routine_sequence_usage":  specificKeys,
	Information + ".routine_table_usage":     specificKeys,
	Information + ".routine_column_usage":    specificKeys,
	Information + ".schemata":                {"schema_name": ownName},
}

// An ownerSearch collects the owners that may have rows with some keys. It may find more, but never fewer.
type ownerSearch struct {
	w          *pgCatalog
	namespaces []string // to which the owners are restricted; empty: all
	found      []owner
	needsScan  bool // the owners are too many, or the index cannot find them
}

// findOwners returns the owners for a lookup in the order of their rows, and false if a scan must find the rows. kinds are those of the columns.
// The result is valid until the next call.
func (s *ownerSearch) findOwners(kinds []keyKind, keys *virtualtable.Keys) ([]owner, bool) {
	*s = ownerSearch{w: s.w, namespaces: s.namespaces[:0], found: s.found[:0]}
	for _, k := range keys[virtualtable.Namespace] {
		s.namespaces = append(s.namespaces, cmp.Or(k.Name, s.w.namespaceName(uint32(k.OID))))
	}
	for _, k := range keys[virtualtable.Object] {
		s.addKey(kinds[k.Column], k)
	}
	if len(keys[virtualtable.Object]) == 0 {
		for _, name := range s.namespaces {
			s.addTerm(schemaindex.Namespace.Text(name))
		}
	}
	if s.needsScan {
		return nil, false
	}
	return sortOwners(s.found), true
}

// add adds an owner, and reports whether the search goes on.
func (s *ownerSearch) add(o owner) bool {
	if len(s.namespaces) == 0 || slices.Contains(s.namespaces, o.schema) {
		s.found = append(s.found, o)
	}
	s.needsScan = s.needsScan || len(s.found) > shortcut.SystemLookup.Limit(virtualtable.MaxKeys)
	return !s.needsScan
}

func (s *ownerSearch) addTerm(term schemaindex.Term) { s.w.eachOwnerWith(term, s.add) }

func (s *ownerSearch) addKey(kind keyKind, k virtualtable.Key) {
	term := schemaindex.Name.Text(k.Name)
	if kind < ownName {
		term = schemaindex.OfOID(uint32(k.OID))
	}
	s.addTerm(term)
	if (kind == optionalOID || kind == parentOID) && k.OID == 0 {
		s.needsScan = true
	}
	switch kind {
	case parentOID, parentName:
		for parent := range s.w.schema.TablesWith(term) {
			s.addTerm(schemaindex.References.Text(parent.QualifiedName()))
			s.addTerm(schemaindex.Parent.Text(parent.QualifiedName()))
		}
	case dependedOnOID:
		s.addDependents(uint32(k.OID))
	case typeOrArrayName:
		if element, ok := strings.CutPrefix(k.Name, "_"); ok {
			s.addTerm(schemaindex.Name.Text(element))
		}
	case constraintName, specificName:
		for part := range strings.SplitSeq(k.Name, "_") {
			if oid := parseOID(part); IsCreatedOID(oid) {
				s.addTerm(schemaindex.OfOID(oid))
			}
		}
	}
}

// addDependents adds the owners of the rows of pg_depend that refer to a table, a sequence or one of their parts. The index does not have
// the users of types, functions, namespaces and built-in objects.
func (s *ownerSearch) addDependents(oid uint32) {
	used := s.w.scopeOfOID(oid)
	if (used.builtIn && oid != 0 && systemObjects[oid] == nil) || len(used.types)+len(used.routines)+len(used.extensions)+len(used.schemas) > 0 || s.w.tableOfRowType(oid) != nil {
		s.needsScan = true
		return
	}
	addUsersOf := func(o *object) {
		if o.oid == oid {
			s.addTerm(schemaindex.OfWord(storedsql.WordOf(o.name)))
		}
	}
	for _, t := range used.tables {
		addUsersOf(&t.object)
		for _, x := range t.indexes {
			addUsersOf(&x.object)
			if x.primary && oid == constraintOffset+x.oid { // a view may group by it
				s.addTerm(schemaindex.OfWord(storedsql.WordOf(t.name)))
			}
		}
		s.addTerm(schemaindex.References.Text(t.QualifiedName()))
		s.addTerm(schemaindex.Parent.Text(t.QualifiedName()))
		for _, o := range t.Sequences {
			s.addTerm(schemaindex.ID.Number(o.Sequence))
		}
	}
	for _, o := range used.sequences {
		addUsersOf(o)
		s.addTerm(schemaindex.OwnsSequence.Number(o.sequence.ID))
	}
	s.addTerm(mayUseRelations)
}
