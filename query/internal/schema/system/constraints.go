package system

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
)

// A constraint is one of a table. A primary key or a unique constraint has an index of its own; a foreign key has that of
// the referenced table.
type constraint struct {
	oid                  uint32
	name                 string
	kind                 string // as in pg_constraint.contype
	of                   *table
	columns              []int
	index                *index              // nil for a CHECK constraint
	check                *catalog.Check      // nil for others
	foreign              *catalog.ForeignKey // likewise
	deferrable, deferred bool
	to                   *table // that a foreign key refers to
}

// constraintsOf returns the constraints of a table. It omits a foreign key whose referenced table is not in the catalog.
func (w *pgCatalog) constraintsOf(t *table) (list []*constraint) {
	for _, x := range t.indexes {
		if x.constraint {
			list = append(list, x.asConstraint())
		}
	}
	for i := range t.Checks {
		c := &t.Checks[i]
		list = append(list, &constraint{oid: t.constraintOID(c.ID), name: c.Name, kind: "c", of: t, columns: t.columnsIn(c.Condition), check: c})
	}
	for i := range t.ForeignKeys {
		k := &t.ForeignKeys[i]
		c := &constraint{oid: t.constraintOID(k.ID), name: k.Name, kind: "f", of: t, columns: k.Columns, foreign: k, deferrable: k.Deferrable, deferred: k.Deferred}
		if parent := w.schema.Table(k.References); parent != nil {
			c.to = tableOf(parent)
			if j := slices.IndexFunc(c.to.indexes, func(x *index) bool { return x.number == k.Index }); j >= 0 {
				c.index = c.to.indexes[j]
			}
			list = append(list, c)
		}
	}
	for i, g := range t.Triggers {
		if g.Constraint {
			list = append(list, &constraint{oid: t.triggerConstraintOID(i), name: g.Name, kind: "t", of: t, deferrable: g.Deferrable, deferred: g.Deferred})
		}
	}
	return list
}

// isStandard reports whether the information schema has a constraint.
func (c *constraint) isStandard() bool { return c.kind != "x" && c.kind != "t" }

// asConstraint returns the constraint that an index enforces.
func (x *index) asConstraint() *constraint {
	c := &constraint{oid: constraintOffset + x.oid, name: x.name, kind: "u", of: x.of, columns: x.columns, index: x}
	if x.primary {
		c.kind = "p"
	} else if !x.unique {
		c.kind, c.columns = "x", x.stored.Inputs()
	}
	if e := x.stored.Exclusion(); e != nil {
		c.deferrable, c.deferred = e.Deferrable, e.Deferred
	}
	return c
}

// timingClause returns DEFERRABLE and INITIALLY DEFERRED, as far as they apply.
func (c *constraint) timingClause() string {
	if c.deferred {
		return " DEFERRABLE INITIALLY DEFERRED"
	} else if c.deferrable {
		return " DEFERRABLE"
	}
	return ""
}

// constraintOID returns the OID of a CHECK or FOREIGN KEY constraint. It differs from the OIDs of keys, because
// constraints and indexes share one sequence of IDs.
func (t *table) constraintOID(id uint16) uint32 { return constraintOffset + t.oid + 1 + uint32(id) }

// eachConstraint calls visit for all constraints.
func (w *pgCatalog) eachConstraint(visit func(c *constraint)) {
	for _, t := range w.tables {
		for _, c := range w.constraintsOf(t) {
			visit(c)
		}
	}
}

// eachKey calls visit for all primary keys, unique constraints and foreign keys.
func (w *pgCatalog) eachKey(visit func(c *constraint)) {
	w.eachConstraint(func(c *constraint) {
		if c.check == nil && c.isStandard() {
			visit(c)
		}
	})
}

// hasTriggers returns relhastriggers: whether a table has triggers or takes part in a foreign key. PostgreSQL
// implements foreign keys by triggers, and psql shows them only if this is true.
func (w *pgCatalog) hasTriggers(t *table) bool { return len(t.Triggers) > 0 || w.hasForeignKey(t) }

// hasForeignKey reports whether a table has foreign keys, or others refer to it.
func (w *pgCatalog) hasForeignKey(t *table) bool {
	for range w.schema.TablesWith(schemaindex.References.Text(t.QualifiedName())) {
		return true
	}
	return len(t.ForeignKeys) > 0
}

// findConstraint finds a constraint by its OID or that of its index, nil if there is none.
func (w *pgCatalog) findConstraint(oid uint32) *constraint {
	for _, t := range w.scopeOfOID(oid).tables {
		for _, c := range w.constraintsOf(t) {
			if c.oid == oid || c.oid == constraintOffset+oid {
				return c
			}
		}
	}
	return nil
}

// attnumArray returns columns of the table as the text of an array of their numbers.
func (t *table) attnumArray(columns []int) string {
	return "{" + strings.ReplaceAll(joinInts(len(columns), func(i int) int { return t.ColumnNumber(columns[i]) }), " ", ",") + "}"
}

// fillConstraint adds the rows of pg_constraint.
func fillConstraint(w *pgCatalog, add func(row)) {
	w.eachConstraint(func(c *constraint) {
		r := row{
			"oid": c.oid, "conname": c.name, "connamespace": w.namespaces[c.of.schema], "contype": c.kind, "convalidated": true, "conrelid": c.of.oid,
			"condeferrable": c.deferrable, "condeferred": c.deferred,
			"confupdtype": " ", "confdeltype": " ", "confmatchtype": " ", "conislocal": true, "connoinherit": c.check == nil || c.check.NoInherit,
		}
		if c.of.Inheritance != nil && c.kind != "t" {
			w.describeInheritedConstraint(r, c)
		}
		if len(c.columns) > 0 {
			r["conkey"] = c.of.attnumArray(c.columns)
		}
		if c.index != nil {
			r["conindid"] = c.index.oid
		}
		if c.check != nil {
			r["convalidated"] = !c.check.Unvalidated
			r["conbin"] = string(w.conditionTree(c.of, catalog.CheckPart, c.check.Condition))
		}
		if k := c.foreign; k != nil {
			r["confrelid"], r["confkey"], r["convalidated"] = c.to.oid, c.to.attnumArray(k.Referenced), !k.Unvalidated
			r["confupdtype"], r["confdeltype"], r["confmatchtype"] = actionCode(k.OnUpdate), actionCode(k.OnDelete), map[bool]string{true: "f", false: "s"}[k.Full]
			if len(k.DeleteSets) > 0 {
				r["confdelsetcols"] = c.of.attnumArray(k.DeleteSets)
			}
		}
		add(r)
	})
	fillDomainConstraints(w, add)
}

// actionCode returns the letter of a referential action in pg_constraint.
func actionCode(a catalog.Action) string { return [...]string{"a", "r", "c", "n", "d"}[a] }

// constraintDefinition returns the constraint as pg_get_constraintdef does.
func (w *pgCatalog) constraintDefinition(c *constraint, pretty bool) string {
	switch {
	case c.foreign != nil:
		return w.foreignKeyDefinition(c)
	case c.kind == "t":
		return "TRIGGER" + c.timingClause()
	case c.check == nil:
		return w.keyDefinition(c.index, pretty) + c.timingClause()
	}
	return w.checkDefinition(w.conditionTree(c.of, catalog.CheckPart, c.check.Condition), c.check, storedsql.Style{Pretty: pretty})
}

// checkDefinition returns the CHECK clause for a condition, as pg_get_constraintdef does.
func (w *pgCatalog) checkDefinition(condition nodeTree, c *catalog.Check, style storedsql.Style) string {
	text := "CHECK (" + w.show(condition, style) + ")"
	if c.NoInherit {
		text += " NO INHERIT"
	}
	if c.Unvalidated {
		text += " NOT VALID"
	}
	return text
}

// foreignKeyDefinition returns the FOREIGN KEY clause, as pg_get_constraintdef does.
func (w *pgCatalog) foreignKeyDefinition(c *constraint) string {
	k := c.foreign
	text := "FOREIGN KEY (" + c.of.columnList(k.Columns) + ") REFERENCES " + w.quotedName(&c.to.object) + "(" + c.to.columnList(k.Referenced) + ")"
	if k.Full {
		text += " MATCH FULL"
	}
	if k.OnUpdate != catalog.NoAction {
		text += " ON UPDATE " + k.OnUpdate.String()
	}
	if k.OnDelete != catalog.NoAction {
		text += " ON DELETE " + k.OnDelete.String()
	}
	if len(k.DeleteSets) > 0 {
		text += " (" + c.of.columnList(k.DeleteSets) + ")"
	}
	text += c.timingClause()
	if k.Unvalidated {
		text += " NOT VALID"
	}
	return text
}

// notNullName returns the name under which the information schema lists NOT NULL as a CHECK constraint.
func (w *pgCatalog) notNullName(t *table, column int) string {
	return strconv.Itoa(int(w.namespaces[t.schema])) + "_" + strconv.Itoa(int(t.oid)) + "_" + strconv.Itoa(t.ColumnNumber(column)) + "_not_null"
}

// fillInfoConstraints adds the rows of information_schema.table_constraints. As in PostgreSQL, NOT NULL counts as a CHECK
// constraint.
func fillInfoConstraints(w *pgCatalog, add func(row)) {
	describe := func(t *table, name, kind string, r row) {
		r["constraint_catalog"], r["constraint_schema"], r["constraint_name"] = Database, t.schema, name
		r["table_catalog"], r["table_schema"], r["table_name"], r["constraint_type"], r["enforced"] = Database, t.schema, t.Name, kind, "YES"
		r[seenBy] = t.audience(anyChange)
		add(r)
	}
	kinds := map[string]string{"p": "PRIMARY KEY", "u": "UNIQUE", "c": "CHECK", "f": "FOREIGN KEY"}
	w.eachConstraint(func(c *constraint) {
		r := row{"is_deferrable": yesOrNo(c.deferrable), "initially_deferred": yesOrNo(c.deferred)}
		if c.kind == "u" {
			r["nulls_distinct"] = "YES"
		}
		if c.isStandard() {
			describe(c.of, c.name, kinds[c.kind], r)
		}
	})
	eachNotNull(w, func(t *table, column int) {
		describe(t, w.notNullName(t, column), "CHECK", row{"is_deferrable": "NO", "initially_deferred": "NO"})
	})
}

// eachNotNull calls visit for all NOT NULL columns.
func eachNotNull(w *pgCatalog, visit func(t *table, column int)) {
	for _, t := range w.tables {
		for i, c := range t.Columns {
			if c.NotNull && !c.Hidden {
				visit(t, i)
			}
		}
	}
}

// fillInfoChecks adds the rows of information_schema.check_constraints.
func fillInfoChecks(w *pgCatalog, add func(row)) {
	check := func(t *table, name, clause string) {
		add(row{"constraint_catalog": Database, "constraint_schema": t.schema, "constraint_name": name, "check_clause": clause, seenBy: ownerOf(t.Access)})
	}
	w.eachConstraint(func(c *constraint) {
		if c.check != nil {
			text := w.show(w.conditionTree(c.of, catalog.CheckPart, c.check.Condition), storedsql.Style{})
			check(c.of, c.name, "("+text+")")
		}
	})
	eachNotNull(w, func(t *table, column int) { check(t, w.notNullName(t, column), t.Columns[column].Name+" IS NOT NULL") })
}

// fillInfoKeyColumns adds the rows of information_schema.key_column_usage.
func fillInfoKeyColumns(w *pgCatalog, add func(row)) {
	w.eachKey(func(c *constraint) {
		for i, column := range c.columns {
			r := row{
				"constraint_catalog": Database, "constraint_schema": c.of.schema, "constraint_name": c.name, "table_catalog": Database, "table_schema": c.of.schema,
				"table_name": c.of.Name, "column_name": c.of.Columns[column].Name, "ordinal_position": i + 1, seenBy: c.of.columnAudience(column),
			}
			if c.foreign != nil && c.index != nil {
				r["position_in_unique_constraint"] = slices.Index(c.index.columns, c.foreign.Referenced[i]) + 1
			}
			add(r)
		}
	})
}

// fillInfoConstraintColumns adds the rows of information_schema.constraint_column_usage. For a foreign key it lists the
// referenced columns.
func fillInfoConstraintColumns(w *pgCatalog, add func(row)) {
	w.eachConstraint(func(c *constraint) {
		t, columns := c.of, c.columns
		if c.foreign != nil {
			t, columns = c.to, c.foreign.Referenced
		}
		for _, column := range columns {
			add(row{
				"constraint_catalog": Database, "constraint_schema": c.of.schema, "constraint_name": c.name, "table_catalog": Database, "table_schema": t.schema,
				"table_name": t.Name, "column_name": t.Columns[column].Name, seenBy: ownerOf(t.Access),
			})
		}
	})
}

// fillInfoReferences adds the rows of information_schema.referential_constraints.
func fillInfoReferences(w *pgCatalog, add func(row)) {
	w.eachConstraint(func(c *constraint) {
		if c.foreign == nil {
			return
		}
		r := row{
			"constraint_catalog": Database, "constraint_schema": c.of.schema, "constraint_name": c.name, "match_option": map[bool]string{true: "FULL", false: "NONE"}[c.foreign.Full],
			"update_rule": c.foreign.OnUpdate.String(), "delete_rule": c.foreign.OnDelete.String(), seenBy: c.of.audience(anyChange),
		}
		if c.index != nil && c.index.constraint {
			r["unique_constraint_catalog"], r["unique_constraint_schema"], r["unique_constraint_name"] = Database, c.index.schema, c.index.name
		}
		add(r)
	})
}
