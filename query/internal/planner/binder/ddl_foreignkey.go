package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// addForeignKey adds a FOREIGN KEY constraint to a table, and returns its ID.
func (b *ddlBinder) addForeignKey(t *catalog.Table, c *pgquery.Constraint) (uint16, error) {
	at := b.positionOf(c.Location)
	referenced := t // a table can refer to itself before it exists
	r := c.Pktable
	selfReference := catalog.IsTemporary(t.Namespace) && r.Schemaname == "" && r.Relname == t.Name // its schema is searched first
	if !selfReference && NewRelationName(b.schema, r) != t.QualifiedName() && relationName(b.schema, r) != t.QualifiedName() {
		var err error
		if referenced, err = b.table(r); err != nil {
			return 0, err
		}
	}
	switch temporary := catalog.IsTemporary(t.Namespace); {
	case temporary && !catalog.IsTemporary(referenced.Namespace):
		return 0, sqlstate.New(sqlstate.InvalidTableDefinition, "constraints on temporary tables may reference only temporary tables").At(at)
	case !temporary && catalog.IsTemporary(referenced.Namespace):
		return 0, sqlstate.New(sqlstate.InvalidTableDefinition, "constraints on permanent tables may reference only permanent tables").At(at)
	}
	if referenced.Moving != nil {
		return 0, refuseWhileMoving(referenced)
	}
	k := catalog.ForeignKey{References: referenced.QualifiedName(), Full: c.FkMatchtype == "f", Deferrable: c.Deferrable, Deferred: c.Initdeferred, Unvalidated: true}
	var err error
	if k.Columns, err = foreignKeyColumns(t, c.FkAttrs); err != nil {
		return 0, err
	}
	if err := b.resolveReferencedKey(&k, referenced, c.PkAttrs); err != nil {
		return 0, err
	}
	if k.Name, err = b.foreignKeyName(t, c.Conname, k.Columns, at); err != nil {
		return 0, err
	}
	if err := CheckForeignKeyTypes(&k, t, referenced); err != nil {
		return 0, err
	}
	k.OnDelete, k.OnUpdate = actionOf(c.FkDelAction), actionOf(c.FkUpdAction)
	// These actions assign the referencing columns, which is impossible for a generated one.
	sets := k.OnUpdate >= catalog.Cascade || k.OnDelete > catalog.Cascade
	if sets && slices.ContainsFunc(k.Columns, func(i int) bool { return t.Columns[i].Generated != "" }) {
		return 0, sqlstate.New(sqlstate.SyntaxError, "invalid action for foreign key constraint containing generated column")
	}
	if k.DeleteSets, err = foreignKeyColumns(t, c.FkDelSetCols); err != nil {
		return 0, err
	}
	for at, i := range slices.Backward(slices.Clone(k.DeleteSets)) {
		if slices.Contains(k.DeleteSets[:at], i) {
			k.DeleteSets = slices.Delete(k.DeleteSets, at, at+1)
		}
		if !slices.Contains(k.Columns, i) {
			return 0, sqlstate.New(sqlstate.InvalidColumnReference, "column %q referenced in ON DELETE SET action must be part of foreign key", t.Columns[i].Name)
		}
	}
	k.ID = t.AddConstraint()
	t.ForeignKeys = append(t.ForeignKeys, k)
	return k.ID, nil
}

// foreignKeyName is constraintName for a foreign key on some columns.
func (b *ddlBinder) foreignKeyName(t *catalog.Table, name string, columns []int, at int) (string, error) {
	words := []string{t.Name}
	for _, i := range columns {
		words = append(words, t.Columns[i].Name)
	}
	return b.constraintName(t, name, words, "fkey", at)
}

// actionOf returns the referential action for the parser's one-letter code.
func actionOf(code string) catalog.Action {
	return map[string]catalog.Action{"r": catalog.Restrict, "c": catalog.Cascade, "n": catalog.SetNull, "d": catalog.SetDefault}[code]
}

// foreignKeyColumns resolves the columns of a list in a FOREIGN KEY clause.
func foreignKeyColumns(t *catalog.Table, names []*pgquery.Node) (columns []int, err error) {
	for _, n := range names {
		name := n.GetString_().GetSval()
		i := t.Column(name)
		if i < 0 || t.Columns[i].Hidden {
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q referenced in foreign key constraint does not exist", name)
		}
		columns = append(columns, i)
	}
	return columns, nil
}

// resolveReferencedKey sets k.Referenced and k.Index to a key of the referenced table: the unique key with the named
// columns, or the primary key if there are no names.
//
// As in PostgreSQL, the names may be in any order, and the index of the key must be complete and have no predicate or
// expression.
func (b *ddlBinder) resolveReferencedKey(k *catalog.ForeignKey, referenced *catalog.Table, names []*pgquery.Node) (err error) {
	if len(names) == 0 {
		if !referenced.HasPrimaryKey() || !b.isComplete(referenced, 0) {
			return sqlstate.New(sqlstate.UndefinedObject, "there is no primary key for referenced table %q", referenced.Name)
		}
		k.Referenced = referenced.Key
	} else if k.Referenced, err = foreignKeyColumns(referenced, names); err != nil {
		return err
	}
	if len(k.Referenced) != len(k.Columns) {
		return sqlstate.New(sqlstate.InvalidForeignKey, "number of referencing and referenced columns for foreign key disagree")
	}
	for i, c := range k.Referenced {
		if slices.Contains(k.Referenced[:i], c) {
			return sqlstate.New(sqlstate.InvalidForeignKey, "foreign key referenced-columns list must not contain duplicates")
		}
	}
	if sameColumns(k.Referenced, referenced.Key) && b.isComplete(referenced, 0) {
		return nil
	}
	i := slices.IndexFunc(referenced.Indexes, func(x catalog.Index) bool {
		return x.Unique && !x.Filling && !x.Computes() && sameColumns(k.Referenced, x.Columns) && b.isComplete(referenced, x.ID)
	})
	if i < 0 {
		return sqlstate.New(sqlstate.InvalidForeignKey, "there is no unique constraint matching given keys for referenced table %q", referenced.Name)
	}
	k.Index = referenced.Indexes[i].ID
	return nil
}

// isComplete reports whether all partitions of a table have one of its keys, or get it by the statement.
func (b *ddlBinder) isComplete(t *catalog.Table, id uint16) bool {
	return (b.alterState != nil && slices.Contains(b.passedKeys, passedKey{t, id})) || inheritance.IsComplete(b.schema, t, id)
}

// A passedKey is a key that the statement gives to all partitions of a table.
type passedKey struct {
	table *catalog.Table
	id    uint16
}

// CheckForeignKeyTypes returns an error if the columns of a foreign key cannot be compared with those to which they refer.
func CheckForeignKeyTypes(k *catalog.ForeignKey, from, to *catalog.Table) error {
	for i, column := range k.Columns {
		x, y := from.Columns[column], to.Columns[k.Referenced[i]]
		if !canReference(x.Type.Kind, y.Type.Kind) || differentEnums(x.Type, y.Type) {
			return sqlstate.New(sqlstate.DatatypeMismatch, "foreign key constraint %q cannot be implemented", k.Name).
				With("Key columns \""+x.Name+"\" and \""+y.Name+"\" are of incompatible types: "+system.NameOf(x.Type)+" and "+system.NameOf(y.Type)+".", "")
		}
	}
	return nil
}

// canReference reports whether a column of one kind can refer to one of another kind: if an index compares the two, or there is an implicit
// cast.
func canReference(from, to value.Kind) bool {
	switch {
	case from == to, from.Integer() && to.Integer(), from.Day() && to.Day():
		return true
	case to == value.Text, to == value.Char:
		return from.CastsImplicitly(to)
	case to == value.Numeric:
		return from.Integer()
	case to == value.Float8 || to == value.Float4:
		return from.Number()
	}
	return false
}

// dropReferrers drops the foreign keys in list, which depend on an object that is being dropped. Those of other tables
// are added to a.Cascaded. Without cascade it returns ErrDependents(list, what, needs).
func (a *Alteration) dropReferrers(list []catalog.Referrer, what, needs string, cascade bool) error {
	if len(list) == 0 {
		return nil
	}
	if !cascade {
		return ErrDependents(list, what, needs)
	}
	for _, r := range list {
		if plan.SameTable(r.From, a.Table) {
			a.dropConstraint(r.Name)
		} else {
			a.Cascaded = append(a.Cascaded, r)
		}
	}
	return nil
}

// ErrDependents returns the error for dropping an object that the foreign keys in list depend on. what names the
// dropped object in the message, and needs the object that they depend on in the detail.
func ErrDependents(list []catalog.Referrer, what, needs string) error {
	detail := ""
	for i, r := range list {
		if i > 0 {
			detail += "\n"
		}
		detail += "constraint " + r.Name + " on table " + r.From.Name + " depends on " + needs
	}
	return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because other objects depend on it", what).
		With(detail, "Use DROP ... CASCADE to drop the dependent objects too.")
}

// referrers returns the stored foreign keys that an alteration must consider because they refer to its table. It leaves out those that it
// has dropped, those that its partitions have for its own, and those to a parent whose command it follows.
func (b *ddlBinder) referrers(a *Alteration) []catalog.Referrer {
	t := a.Table
	return slices.DeleteFunc(b.schema.ReferencesTo(t.QualifiedName()), func(r catalog.Referrer) bool {
		switch {
		case a.isImposed && r.From.ForeignKeys[foreignKeyByID(r.From, r.ID)].References != t.QualifiedName():
			return true
		case plan.SameTable(r.From, t):
			return foreignKeyByID(t, r.ID) < 0
		}
		return plan.SameTable(inheritance.Declarer(b.schema, r.From, r.ID), t)
	})
}

// foreignKeyByID returns a position in t.ForeignKeys, -1 if there is none.
func foreignKeyByID(t *catalog.Table, id uint16) int {
	return slices.IndexFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return k.ID == id })
}

// referrersTo returns the referrers of one key, by its index: 0 for the primary key.
func (b *ddlBinder) referrersTo(a *Alteration, index uint16) []catalog.Referrer {
	return slices.DeleteFunc(b.referrers(a), func(r catalog.Referrer) bool { return r.Index != index })
}

// dropForeignKeysOf drops the foreign keys of a dropped column, and with CASCADE those that refer to it.
func (b *ddlBinder) dropForeignKeysOf(a *Alteration, column int, cascade bool) error {
	t := a.Table
	t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return slices.Contains(k.Columns, column) })
	list := slices.DeleteFunc(b.referrers(a), func(r catalog.Referrer) bool { return !slices.Contains(r.Referenced, column) })
	needs := "column " + t.Columns[column].Name + " of table " + t.Name
	return a.dropReferrers(list, needs, needs, cascade)
}

// dropKeyReferrers drops the foreign keys that refer to a unique constraint, which is being dropped.
func (b *ddlBinder) dropKeyReferrers(a *Alteration, x catalog.Index, cascade bool) error {
	return a.dropReferrers(b.referrersTo(a, x.ID), "constraint "+x.Name+" on table "+a.Table.Name, "index "+x.Name, cascade)
}

// IndexReferrers returns the foreign keys that refer to a unique index.
func IndexReferrers(schema *catalog.Schema, t *catalog.Table, x catalog.Index) []catalog.Referrer {
	return slices.DeleteFunc(schema.ReferencesTo(t.QualifiedName()), func(r catalog.Referrer) bool { return r.Index != x.ID })
}
