package binder

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// constraintName returns the name for a new constraint. A given name must be unused in the table. Without one, it
// generates a name from words and label that is unused in the table's schema.
func (b *ddlBinder) constraintName(t *catalog.Table, name string, words []string, label string, at int) (string, error) {
	if name != "" {
		if t.HasConstraint(name) {
			return "", sqlstate.New(sqlstate.DuplicateObject, "constraint %q for relation %q already exists", name, t.Name).At(at)
		}
		return name, nil
	}
	taken := func(name string) bool {
		if t.HasConstraint(name) {
			return true
		}
		for other := range b.schema.TablesWith(schemaindex.Name.Text(name)) {
			if other.Namespace == t.Namespace && other.Name != t.Name && other.HasConstraint(name) && !b.dropsInherited(other, name) {
				return true
			}
		}
		return false
	}
	return freeName(words[0], strings.Join(words[1:], "_"), label, taken), nil
}

// dropsInherited reports whether the constraint of other goes with one that the altered table no longer has. The schema still shows it,
// because children are changed after their parent.
func (b *ddlBinder) dropsInherited(other *catalog.Table, name string) bool {
	if b.alterState == nil || !b.reachesChildren || !b.rewrite.old.HasConstraint(name) {
		return false
	}
	if c := inheritance.Check(other, name); c != nil {
		return (c.Inherited || other.IsPartition()) && inheritance.Count(b.schema, other, inheritance.Check, name) > 0
	}
	id, _ := constraintID(other, name)
	parent, _ := inheritance.Original(b.schema, other, id)
	return parent != nil
}

// splitConstraints separates the constraints that have an index from CHECK and FOREIGN KEY constraints. Attributes such
// as DEFERRABLE, which the grammar returns as constraints of their own, become part of the one before them.
func (b *ddlBinder) splitConstraints(list []*pgquery.Constraint) (keys, others []*pgquery.Constraint, err error) {
	for i, c := range list {
		switch c.Contype {
		case pgquery.ConstrType_CONSTR_CHECK, pgquery.ConstrType_CONSTR_FOREIGN:
			others = append(others, c)
		case pgquery.ConstrType_CONSTR_ATTR_DEFERRABLE, pgquery.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE,
			pgquery.ConstrType_CONSTR_ATTR_DEFERRED, pgquery.ConstrType_CONSTR_ATTR_IMMEDIATE:
			if err := b.applyAttribute(list[:i], c); err != nil {
				return nil, nil, err
			}
		default:
			keys = append(keys, c)
		}
	}
	return keys, others, nil
}

// withoutRepeatedKeys returns the keys of a CREATE TABLE without the unnamed UNIQUE constraints that repeat the primary key or an
// earlier one. PostgreSQL creates no index for them either.
func withoutRepeatedKeys(keys []*pgquery.Constraint) (kept []*pgquery.Constraint) {
	if len(keys) < 2 {
		return keys
	}
	for _, c := range keys {
		repeats := func(other *pgquery.Constraint) bool {
			return (other.Contype == pgquery.ConstrType_CONSTR_PRIMARY || slices.Contains(kept, other)) && !other.Deferrable &&
				slices.EqualFunc(c.Keys, other.Keys, func(a, b *pgquery.Node) bool { return a.GetString_().GetSval() == b.GetString_().GetSval() })
		}
		plain := c.Contype == pgquery.ConstrType_CONSTR_UNIQUE && c.Conname == "" && !c.NullsNotDistinct && !c.Deferrable && len(c.Including) == 0
		if !plain || !slices.ContainsFunc(keys, repeats) {
			kept = append(kept, c)
		}
	}
	return kept
}

// applyAttribute applies c, an attribute such as DEFERRABLE or INITIALLY DEFERRED, to the last constraint in before.
func (b *ddlBinder) applyAttribute(before []*pgquery.Constraint, c *pgquery.Constraint) error {
	misplaced := func(clause string) error {
		return sqlstate.New(sqlstate.SyntaxError, "misplaced %s clause", clause).At(b.positionOf(c.Location))
	}
	i := len(before) - 1
	for i >= 0 && isConstraintAttribute(before[i]) {
		i--
	}
	clause := map[pgquery.ConstrType]string{
		pgquery.ConstrType_CONSTR_ATTR_DEFERRABLE: "DEFERRABLE", pgquery.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE: "NOT DEFERRABLE",
		pgquery.ConstrType_CONSTR_ATTR_DEFERRED: "INITIALLY DEFERRED", pgquery.ConstrType_CONSTR_ATTR_IMMEDIATE: "INITIALLY IMMEDIATE",
	}[c.Contype]
	if i < 0 || before[i].Contype == pgquery.ConstrType_CONSTR_CHECK {
		return misplaced(clause)
	}
	constraint := before[i]
	switch c.Contype {
	case pgquery.ConstrType_CONSTR_ATTR_DEFERRABLE:
		constraint.Deferrable = true
	case pgquery.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE:
		if constraint.Initdeferred {
			return sqlstate.New(sqlstate.SyntaxError, "constraint declared INITIALLY DEFERRED must be DEFERRABLE").At(b.positionOf(c.Location))
		}
	case pgquery.ConstrType_CONSTR_ATTR_DEFERRED:
		constraint.Deferrable, constraint.Initdeferred = true, true
	}
	return nil
}

// isConstraintAttribute reports whether c is [NOT] DEFERRABLE or INITIALLY DEFERRED or IMMEDIATE.
func isConstraintAttribute(c *pgquery.Constraint) bool {
	return slices.Contains([]pgquery.ConstrType{
		pgquery.ConstrType_CONSTR_ATTR_DEFERRABLE, pgquery.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE,
		pgquery.ConstrType_CONSTR_ATTR_DEFERRED, pgquery.ConstrType_CONSTR_ATTR_IMMEDIATE,
	}, c.Contype)
}

// addConstraint adds a CHECK or FOREIGN KEY constraint to a table, and returns its ID.
func (b *ddlBinder) addConstraint(t *catalog.Table, c *pgquery.Constraint) (uint16, error) {
	if t.LastIndex >= maxIndexes {
		return 0, sqlstate.New(sqlstate.ProgramLimit, "table %q has reached the limit of %d indexes and constraints, including dropped ones", t.Name, maxIndexes).At(b.positionOf(c.Location))
	}
	if c.Contype == pgquery.ConstrType_CONSTR_CHECK {
		return b.addCheck(t, c)
	}
	return b.addForeignKey(t, c)
}

// alterAddConstraint binds ALTER TABLE ... ADD CONSTRAINT, also as part of ADD COLUMN.
func (b *ddlBinder) alterAddConstraint(a *Alteration, c *pgquery.Constraint) error {
	if c.Contype != pgquery.ConstrType_CONSTR_CHECK && c.Contype != pgquery.ConstrType_CONSTR_FOREIGN {
		return b.addKey(a, c)
	}
	t, last := a.Table, a.Table.LastIndex
	id, err := b.addConstraint(t, c)
	if err != nil {
		return err
	}
	if id <= last {
		return a.refuseCheckMerge(inheritance.Check(t, c.Conname), c.IsNoInherit, !c.SkipValidation)
	}
	if !c.SkipValidation {
		a.Validate = append(a.Validate, id)
	}
	switch {
	case c.Contype == pgquery.ConstrType_CONSTR_FOREIGN && a.only && t.IsPartitioned():
		return sqlstate.New(sqlstate.WrongObjectType, "cannot use ONLY for foreign key on partitioned table %q", t.Name)
	case c.Contype == pgquery.ConstrType_CONSTR_FOREIGN:
		a.passToPartitions(inheritForeignKey(t, t.ForeignKeys[len(t.ForeignKeys)-1]))
	case !c.IsNoInherit:
		a.passDown(inheritCheck(t.Checks[len(t.Checks)-1], !c.SkipValidation))
		return b.refuseOnly(a, sqlstate.InvalidTableDefinition, "constraint must be added to child tables too")
	}
	return nil
}

// isConstraintCommand reports whether a command of ALTER TABLE only adds or validates a CHECK or FOREIGN KEY
// constraint. NOT VALID does not count: a failed validation takes back only the constraints that it has checked.
func isConstraintCommand(c *pgquery.AlterTableCmd) bool {
	if c.Subtype == pgquery.AlterTableType_AT_AddConstraint {
		con := c.Def.GetConstraint()
		return !con.SkipValidation && (con.Contype == pgquery.ConstrType_CONSTR_CHECK || con.Contype == pgquery.ConstrType_CONSTR_FOREIGN)
	}
	return c.Subtype == pgquery.AlterTableType_AT_ValidateConstraint
}

// A constraintKind identifies which list of a table has a constraint.
type constraintKind byte

const (
	noConstraint constraintKind = iota
	checkConstraint
	foreignKeyConstraint
)

// findConstraint returns the kind of the named CHECK or FOREIGN KEY constraint and its position in t.Checks or
// t.ForeignKeys, or noConstraint and -1.
func findConstraint(t *catalog.Table, name string) (kind constraintKind, position int) {
	if i := slices.IndexFunc(t.Checks, func(c catalog.Check) bool { return c.Name == name }); i >= 0 {
		return checkConstraint, i
	}
	if i := slices.IndexFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Name == name }); i >= 0 {
		return foreignKeyConstraint, i
	}
	return noConstraint, -1
}

// constraintID returns the ID of a constraint of any kind, which is 0 for the primary key.
func constraintID(t *catalog.Table, name string) (id uint16, found bool) {
	switch kind, i := findConstraint(t, name); kind {
	case checkConstraint:
		return t.Checks[i].ID, true
	case foreignKeyConstraint:
		return t.ForeignKeys[i].ID, true
	}
	for _, x := range inheritance.Indexes(t) {
		if x.Constraint && x.Name == name {
			return x.ID, true
		}
	}
	return 0, false
}

// isInherited reports whether the statement's table has a constraint from a parent.
func (b *ddlBinder) isInherited(name string, id uint16) bool {
	t := b.rewrite.old
	parent, _ := inheritance.Original(b.schema, t, id)
	return parent != nil || (inheritance.Check(t, name) != nil && inheritance.Count(b.schema, t, inheritance.Check, name) > 0)
}

// dropNamedConstraint binds DROP CONSTRAINT.
func (b *ddlBinder) dropNamedConstraint(a *Alteration, c *pgquery.AlterTableCmd) error {
	t := a.Table
	id, found := constraintID(t, c.Name)
	switch kind, _ := findConstraint(t, c.Name); {
	case !found && c.MissingOk:
		a.Skipped = append(a.Skipped, fmt.Sprintf("constraint %q of relation %q does not exist", c.Name, t.Name))
		return nil
	case !found:
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", c.Name, t.Name)
	case b.isInherited(c.Name, id):
		return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot drop inherited constraint %q of relation %q", c.Name, t.Name)
	case kind == noConstraint:
		return b.dropKey(a, id, c.Behavior == pgquery.DropBehavior_DROP_CASCADE)
	case kind == checkConstraint:
		if err := b.refuseOnlyPartitioned(a, "constraint"); err != nil {
			return err
		}
	}
	a.dropConstraint(c.Name)
	return nil
}

// dropConstraint drops a CHECK or FOREIGN KEY constraint, if the table has it.
func (a *Alteration) dropConstraint(name string) {
	t := a.Table
	switch kind, i := findConstraint(t, name); kind {
	case checkConstraint:
		if !t.Checks[i].NoInherit {
			a.passDown(dropInheritedCheck(name, a.only))
		}
		t.Checks = slices.Delete(t.Checks, i, i+1)
	case foreignKeyConstraint:
		a.passToPartitions(onInheritedForeignKey(t.ForeignKeys[i].ID, func(a *Alteration, k *catalog.ForeignKey) { a.dropConstraint(k.Name) }))
		t.ForeignKeys = slices.Delete(t.ForeignKeys, i, i+1)
	}
}

// validateConstraint binds VALIDATE CONSTRAINT.
func (b *ddlBinder) validateConstraint(a *Alteration, name string) error {
	t := a.Table
	kind, i := findConstraint(t, name)
	switch {
	case kind == checkConstraint && t.Checks[i].Unvalidated:
		a.validateExisting(t.Checks[i].ID)
		if !t.Checks[i].NoInherit {
			a.passDown(validateInheritedCheck(name))
			return b.refuseOnly(a, sqlstate.InvalidTableDefinition, "constraint must be validated on child tables too")
		}
	case kind == foreignKeyConstraint && t.ForeignKeys[i].Unvalidated:
		a.validateExisting(t.ForeignKeys[i].ID)
	case kind != noConstraint:
	case t.HasConstraint(name):
		return sqlstate.New(sqlstate.WrongObjectType, "constraint %q of relation %q is not a foreign key or check constraint", name, t.Name)
	default:
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", name, t.Name)
	}
	return nil
}

// validateExisting adds a constraint to a.Validate and a.Existing, unless the statement validates it anyway.
func (a *Alteration) validateExisting(id uint16) {
	if !slices.Contains(a.Validate, id) {
		a.Validate, a.Existing = append(a.Validate, id), append(a.Existing, id)
	}
}

// alterConstraint binds ALTER CONSTRAINT, which sets when a foreign key is checked.
func (b *ddlBinder) alterConstraint(a *Alteration, c *pgquery.Constraint) error {
	t := a.Table
	switch kind, i := findConstraint(t, c.Conname); {
	case kind == foreignKeyConstraint && b.isInherited(c.Conname, t.ForeignKeys[i].ID):
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "cannot alter inherited constraint %q of relation %q", c.Conname, t.Name).
			With("", "Alter the constraint of the partitioned table instead.")
	case kind == foreignKeyConstraint:
		a.inEachPartition(&t.ForeignKeys[i], func(_ *Alteration, k *catalog.ForeignKey) { k.Deferrable, k.Deferred = c.Deferrable, c.Initdeferred })
		return nil
	case t.HasConstraint(c.Conname):
		return sqlstate.New(sqlstate.WrongObjectType, "constraint %q of relation %q is not a foreign key constraint", c.Conname, t.Name)
	}
	return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", c.Conname, t.Name)
}

// revalidate checks that the constraints on columns with a new type can still be bound. If the table is rewritten, it adds
// them to a.Validate. Foreign keys of other tables that refer to these columns go to a.Revalidate instead.
func (b *ddlBinder) revalidate(a *Alteration) error {
	t := a.Table
	a.Retyped = slices.Sorted(maps.Keys(b.rewrite.values))
	retyped := func(columns []int) bool {
		return slices.ContainsFunc(columns, func(i int) bool { return b.rewrite.values[i] != nil })
	}
	validateAgain := func(id uint16, unvalidated bool) {
		if b.rewrite.needed && !unvalidated {
			a.validateExisting(id)
		}
	}
	for _, c := range t.Checks {
		columns, err := CheckColumns(t, c)
		if err != nil {
			return err
		}
		if retyped(columns) {
			validateAgain(c.ID, c.Unvalidated)
		}
	}
	for i := range t.ForeignKeys {
		k := &t.ForeignKeys[i]
		if referenced := b.schema.Table(k.References); retyped(k.Columns) && k.References != t.QualifiedName() {
			if err := CheckForeignKeyTypes(k, t, referenced); err != nil {
				return err
			}
			validateAgain(k.ID, k.Unvalidated)
		}
	}
	for _, r := range b.referrers(a) {
		switch {
		case !retyped(r.Referenced) && (!plan.SameTable(r.From, t) || !retyped(r.Columns)):
		case slices.ContainsFunc(a.Cascaded, func(c catalog.Referrer) bool { return c.ID == r.ID && c.From == r.From }):
		case !plan.SameTable(r.From, t):
			if err := CheckForeignKeyTypes(r.ForeignKey, r.From, t); err != nil {
				return err
			}
			if b.rewrite.needed && !r.Unvalidated {
				a.Revalidate = append(a.Revalidate, r)
			}
		default: // it refers to its own table
			if err := CheckForeignKeyTypes(r.ForeignKey, t, t); err != nil {
				return err
			}
			if b.rewrite.needed && !r.Unvalidated {
				a.inEachPartition(r.ForeignKey, func(a *Alteration, k *catalog.ForeignKey) { a.validateExisting(k.ID) })
			}
		}
	}
	return nil
}
