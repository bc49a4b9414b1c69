package ddl

import (
	"cmp"
	"context"
	"maps"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// Views, policies and standard bodies read relations. All DDL on a relation finds them by readersOf, and then drops them, refuses, or
// rewrites them. Binding finds what they read. That is slow, so only those are bound whose text could refer to the relation.

// readersOf returns the stored SQL that reads or changes a table, a view or a sequence, or if column is not negative that column of it.
// Views and policies are in the order of their OIDs, and functions follow.
func readersOf(schema *catalog.Schema, relation string, column int) (list []catalog.StoredSQL) {
	add := func(p catalog.StoredSQL) {
		if binder.IsQuery(p) && p.Text != "" && !slices.Contains(list, p) && readsRelation(schema, p, relation, column) {
			list = append(list, p)
		}
	}
	_, bare := catalog.SplitName(relation)
	names := []string{bare}
	if t := schema.Table(relation); t != nil {
		for _, p := range t.Policies() { // which need not name their table
			for _, sql := range []string{p.Using, p.Check} {
				add(catalog.StoredSQL{Part: catalog.Part{Kind: catalog.PolicyPart, Name: p.Name}, Text: sql, Table: t})
			}
		}
		names = append(names, functionsReturning(schema, t)...)
		for _, p := range bodiesTaking(schema, t) {
			add(p)
		}
	}
	for _, name := range names {
		for _, p := range schema.SQLMentioning(name) {
			add(p)
		}
	}
	slices.SortStableFunc(list, func(a, b catalog.StoredSQL) int { return cmp.Compare(creationOrder(a), creationOrder(b)) })
	return list
}

// functionsReturning returns the names of the functions that can return the rows of a table.
func functionsReturning(schema *catalog.Schema, t *catalog.Table) (names []string) {
	for _, f := range schema.Functions {
		if hasRowOf(t, append(slices.Clip(f.Outputs), catalog.Argument{Type: f.Result})) || slices.ContainsFunc(f.Args, catalog.Argument.IsPolymorphic) {
			names = append(names, f.Name)
		}
	}
	return names
}

// bodiesTaking returns the standard bodies whose parameters can be rows of a table.
func bodiesTaking(schema *catalog.Schema, t *catalog.Table) (list []catalog.StoredSQL) {
	for _, f := range schema.Functions {
		if p, ok := standardBodyOf(f); ok && hasRowOf(t, f.Args) {
			list = append(list, p)
		}
	}
	return list
}

func hasRowOf(t *catalog.Table, parameters []catalog.Argument) bool {
	return slices.ContainsFunc(parameters, func(a catalog.Argument) bool { return system.IsRowType(a.Type) && a.Type.OID == system.RowType(t).OID })
}

func standardBodyOf(f *catalog.Function) (_ catalog.StoredSQL, ok bool) {
	body := f.Options.StandardBody()
	if body == nil {
		return catalog.StoredSQL{}, false
	}
	return catalog.StoredSQL{Part: catalog.Part{Kind: catalog.BodyPart, Name: f.Name}, Text: body.Text, Function: f}, true
}

func creationOrder(p catalog.StoredSQL) uint64 {
	if p.Function != nil {
		return 1<<32 + uint64(p.Function.Number)
	}
	return uint64(system.TableOID(p.Table))
}

func readsRelation(schema *catalog.Schema, p catalog.StoredSQL, relation string, column int) bool {
	return slices.ContainsFunc(binder.Reads(schema, p), func(n plan.RequiredPrivilege) bool {
		_, reads := n.Columns[column]
		return (n.Table != nil && n.Table.QualifiedName() == relation && (column < 0 || reads)) || (n.Sequence != nil && n.Sequence.QualifiedName() == relation)
	})
}

// describeRelation returns a table or a view as messages about dependent objects name it.
func describeRelation(schema *catalog.Schema, t *catalog.Table) string {
	return t.Kind() + " " + system.QuotedName(schema, t.SchemaName(), t.Name)
}

// dropViewsOfColumns does for the readers of a table what ALTER TABLE needs to change it from old to next. It drops the readers of dropped
// columns and constraints, or fails without CASCADE. It fails if the type of a column changes that one reads. It rewrites the others if
// they need that to keep their meaning. next gets what that has changed in the table itself.
func (ch *Change) dropViewsOfColumns(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, old, next *catalog.Table) (*catalog.Schema, error) {
	var dropped, retyped []int
	for i := range min(len(old.Columns), len(next.Columns)) {
		switch oldColumn, newColumn := &old.Columns[i], &next.Columns[i]; {
		case oldColumn.Hidden:
		case newColumn.Dropped():
			dropped = append(dropped, i)
		case oldColumn.Type != newColumn.Type:
			retyped = append(retyped, i)
		}
	}
	// As in PostgreSQL, the drops run in the order of their subcommands, and before the changes of types.
	cmds, name := ch.node.GetAlterTableStmt().GetCmds(), old.QualifiedName()
	cmdOf := func(column int) int { return dropColumnCommand(cmds, old.Columns[column].Name) }
	slices.SortStableFunc(dropped, func(a, b int) int { return cmdOf(a) - cmdOf(b) })
	r := newDropSet(ctx, false)
	for _, i := range dropped {
		at := cmdOf(i)
		r.cascade = at >= 0 && cmds[at].GetAlterTableCmd().Behavior == pgquery.DropBehavior_DROP_CASCADE
		description := "column " + old.Columns[i].Name + " of table " + old.Name
		owned := slices.DeleteFunc(slices.Clone(old.Sequences), func(o catalog.OwnedSequence) bool { return o.Column != i })
		var err error
		if schema, err = ch.dropStoredSQL(tx, schema, readersOf(schema, name, i), description, r); err == nil {
			schema, err = ch.dropReferencesToSequences(tx, schema, old, owned, description, r)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, i := range retyped {
		if list := readersOf(schema, name, i); len(list) > 0 {
			return nil, errRetypedColumn(schema, list[0], old.Columns[i].Name)
		}
	}
	if len(next.Columns) > len(old.Columns) {
		if list := readersOf(schema, name, len(old.Columns)); len(list) > 0 {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "adding a column is not supported while a definition names the columns of a function by position").
				With(describeSQL(schema, list[0])+" calls a function that returns rows of table "+old.Name, "Drop it, and create it again.")
		}
	}
	schema, err := ch.dropReadersOfConstraints(tx, schema, old, next, r)
	if err == nil {
		schema, err = keepMeaningOfReaders(tx, schema, old, next)
	}
	if err != nil {
		return nil, err
	}
	ch.noticeCascade(r.cascaded)
	adoptDependents(old, schema.Table(name), next)
	return schema, nil
}

func errRetypedColumn(schema *catalog.Schema, p catalog.StoredSQL, column string) error {
	user, description := "in a policy definition", describeSQL(schema, p)
	if p.Kind == catalog.ViewPart {
		user, description = "by a view or rule", "rule _RETURN on "+description
	}
	if p.Kind == catalog.BodyPart {
		user = "by a function or procedure"
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used %s", user).With(description+" depends on column \""+column+"\"", "")
}

// adoptDependents gives next, which ALTER TABLE has made from old, the policies of current. It removes the defaults and triggers that
// current has lost with a function.
func adoptDependents(old, current, next *catalog.Table) {
	if next.Security != nil {
		next.EditSecurity().Policies = current.Policies()
	}
	for i, c := range old.Columns {
		if c.Default != "" && current.Columns[i].Default == "" && next.Columns[i].Default == c.Default {
			next.Columns[i].Default = ""
		}
	}
	next.Triggers = slices.DeleteFunc(next.Triggers, func(g catalog.Trigger) bool { return old.Trigger(g.Name) >= 0 && current.Trigger(g.Name) < 0 })
}

// dropColumnCommand returns the index of the DROP COLUMN subcommand that names a column. A generated column can go
// without being named: the result is then the first DROP COLUMN with CASCADE, or -1.
func dropColumnCommand(cmds []*pgquery.Node, column string) int {
	cascading := -1
	for i, n := range cmds {
		switch c := n.GetAlterTableCmd(); {
		case c.Subtype != pgquery.AlterTableType_AT_DropColumn:
		case c.Name == column:
			return i
		case cascading < 0 && c.Behavior == pgquery.DropBehavior_DROP_CASCADE:
			cascading = i
		}
	}
	return cascading
}

// dropReadersOfConstraints drops the readers that rely on a primary key or a unique constraint which ALTER TABLE drops, or fails without
// CASCADE.
func (ch *Change) dropReadersOfConstraints(tx *txn.Tx, schema *catalog.Schema, old, next *catalog.Table, r *dropSet) (_ *catalog.Schema, err error) {
	var names []string
	if old.HasPrimaryKey() && !slices.Equal(old.Key, next.Key) {
		names = append(names, old.KeyName())
	}
	for _, x := range old.Indexes {
		if x.Constraint && !next.HasConstraint(x.Name) {
			names = append(names, x.Name)
		}
	}
	for i := 0; err == nil && i < len(names); i++ {
		name, t := names[i], schema.Table(old.QualifiedName())
		r.cascade = slices.ContainsFunc(ch.node.GetAlterTableStmt().GetCmds(), func(n *pgquery.Node) bool {
			return n.GetAlterTableCmd().Name == name && n.GetAlterTableCmd().Behavior == pgquery.DropBehavior_DROP_CASCADE
		})
		list := slices.DeleteFunc(readersOf(schema, t.QualifiedName(), -1), func(p catalog.StoredSQL) bool { return !binder.NeedsConstraint(schema, p, t, name) })
		schema, err = ch.dropStoredSQL(tx, schema, list, "constraint "+name+" on "+describeRelation(schema, old), r)
	}
	return schema, err
}

// keepMeaningOfReaders rewrites the readers that would read other columns after the columns of a table change from those of old to
// those of next.
func keepMeaningOfReaders(tx *txn.Tx, schema *catalog.Schema, old, next *catalog.Table) (_ *catalog.Schema, err error) {
	sameName := func(a, b catalog.Column) bool { return a.Name == b.Name && a.Hidden == b.Hidden }
	if slices.EqualFunc(old.Columns, next.Columns, sameName) {
		return schema, nil
	}
	before := schema
	for _, p := range readersOf(before, old.QualifiedName(), -1) {
		text, err := binder.KeepMeaning(before, p, old, next)
		if err == nil {
			schema, err = replaceReader(tx, before, schema, p, text, text)
		}
		if err != nil {
			return nil, err
		}
	}
	return keepFormerParameters(tx, before, schema, old, next)
}

// keepFormerParameters is keepMeaningOfReaders for the bodies that 0.5.0 has stored. It changes schema, and binds them in before.
func keepFormerParameters(tx *txn.Tx, before, schema *catalog.Schema, old, next *catalog.Table) (_ *catalog.Schema, err error) {
	for key, f := range before.Functions {
		if body := binder.KeepFormerParameters(before, f, old, next); body != f.Body {
			kept := *schema.Functions[key]
			kept.Body = body
			if schema, err = schema.PutFunction(tx, kept); err != nil {
				return nil, err
			}
		}
	}
	return schema, nil
}

// replaceReader gives p, a reader in before, a new text in schema. That text binds in before as kept does. The table of a policy may have
// been renamed since: p.Table must have its new name.
func replaceReader(tx *txn.Tx, before, schema *catalog.Schema, p catalog.StoredSQL, kept, text string) (*catalog.Schema, error) {
	switch {
	case text == p.Text:
		return schema, nil
	case p.Kind == catalog.ViewPart:
		old := schema.Table(p.Table.QualifiedName())
		next := binder.WithQuery(before, old, kept)
		next.View.Query = text
		return schema.Alter(tx, old, next)
	case p.Kind == catalog.PolicyPart:
		p.Table = schema.Table(p.Table.QualifiedName())
	default:
		p.Function = sameFunction(schema, p.Function)
	}
	return schema.ReplaceSQL(tx, []catalog.StoredSQL{p}, func(catalog.StoredSQL) string { return text })
}

// sameFunction returns the version of a function in a schema, where its signature can have another name of a row type.
func sameFunction(schema *catalog.Schema, f *catalog.Function) *catalog.Function {
	list := schema.Overloads(f.Name)
	return list[slices.IndexFunc(list, func(o *catalog.Function) bool { return o.Number == f.Number })]
}

// renameInViews rewrites the readers of a table that was renamed, or whose columns or constraints were. before is the schema in which
// it had the old names. It fails if a reader would mean something else with the new ones.
func renameInViews(tx *txn.Tx, before, schema *catalog.Schema, old, t *catalog.Table) (_ *catalog.Schema, err error) {
	renamed := func(o *catalog.Table) *catalog.Table {
		if o != nil && o.QualifiedName() == old.QualifiedName() {
			return t
		}
		return o
	}
	readers := readersOf(before, old.QualifiedName(), -1)
	results := make([]catalog.StoredSQL, len(readers))
	for i, p := range readers {
		kept := p
		if kept.Text, err = binder.KeepMeaning(before, p, old, t); err != nil {
			return nil, err
		}
		p.Table = renamed(p.Table)
		results[i] = p
		if results[i].Text, err = binder.RenameIn(before, kept, renamed); err == nil {
			schema, err = replaceReader(tx, before, schema, p, kept.Text, results[i].Text)
		}
		if err != nil {
			return nil, err
		}
	}
	for i, p := range results { // a view can read another one, so all must have the new names first
		if p.Function != nil {
			p.Function = sameFunction(schema, p.Function)
		}
		if !maps.Equal(columnsReadBy(before, readers[i]), columnsReadBy(schema, p)) {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "this new name is not supported while %s uses the old one", describeSQL(before, readers[i])).
				With("", "Drop it, and create it again.")
		}
	}
	if schema, err = keepFormerParameters(tx, before, schema, old, t); err != nil {
		return nil, err
	}
	return renameInLiterals(tx, schema, old, t)
}

// A tableColumn identifies a column whatever its name is. The column -1 stands for the table.
type tableColumn struct {
	table  uint32
	column int
}

func columnsReadBy(schema *catalog.Schema, p catalog.StoredSQL) map[tableColumn]bool {
	columns := map[tableColumn]bool{}
	for _, n := range binder.Reads(schema, p) {
		if n.Table != nil {
			columns[tableColumn{n.Table.ID, -1}] = true
			for i := range n.Columns {
				columns[tableColumn{n.Table.ID, i}] = true
			}
		}
	}
	return columns
}

// verifyBodies returns the first function whose standard body in before passes a test and can be bound, unlike that in after, with the error.
func verifyBodies(before, after *catalog.Schema, test func(sql string) bool) (broken *catalog.Function, err error) {
	earlier := map[uint32]*catalog.Function{}
	for _, f := range before.Functions {
		earlier[f.Number] = f
	}
	for _, key := range slices.Sorted(maps.Keys(after.Functions)) {
		f := after.Functions[key]
		old, ok := standardBodyOf(earlier[f.Number])
		if !ok || !test(old.Text) {
			continue
		}
		p, _ := standardBodyOf(f)
		if err := binder.VerifyQuery(after, p); err != nil && binder.VerifyQuery(before, old) == nil {
			return f, err
		}
	}
	return nil, nil
}
