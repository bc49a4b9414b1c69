package binder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// ALTER TABLE applies its commands to a copy of the table's definition, in passes. Each command records in an Alteration what must happen
// to the stored rows: nothing, a validation, an index backfill or a rewrite. The final definition cannot tell that, since a later command
// may change the same column. As in PostgreSQL, adding a column with a non-volatile default and dropping a column usually change only the catalog.

// An Alteration is the effect of an ALTER TABLE.
type Alteration struct {
	// Table is the new table definition. It is nil if the statement changes nothing.
	Table *catalog.Table
	// Added are the new columns. fills has each as ADD COLUMN has defined it, with the default that existing rows get: see BindFill.
	Added []int
	fills map[int]catalog.Column
	// Gone are the dropped indexes, and Build is a new index that needs a backfill. Its name is empty if there
	// is none.
	Gone  []catalog.Index
	Build catalog.Index
	// Validate are the IDs of the constraints that existing rows must satisfy. Existing are those of them that the
	// statement does not add. OnlyConstraints is true if it does nothing but add and validate such constraints.
	Validate        []uint16
	Existing        []uint16
	OnlyConstraints bool
	// Revalidate are the foreign keys of other tables that refer to columns with new values.
	Revalidate []catalog.Referrer
	// Cascaded are the foreign keys of other tables that CASCADE drops.
	Cascaded []catalog.Referrer
	// Retyped are the columns of ALTER COLUMN ... TYPE.
	Retyped []int
	// NotNull are the old columns in which existing rows must not have nulls.
	NotNull []int
	// Rewrites is true if all rows must be rewritten: see BindRows. NewKey is true if Table has a hidden row id that it did
	// not have before.
	Rewrites, NewKey bool
	values           map[int]func(*tableRewrite) (*plan.Expr, error)
	// Sequences are those of new serial and identity columns, Disowned the IDs of those to drop, and Identities the
	// changes of others.
	Sequences  []ColumnSequence
	Disowned   []uint32
	Identities []IdentityChange
	// Skipped are the notices of IF EXISTS and IF NOT EXISTS.
	Skipped []string

	// forChildren are the ChildCommands so far, and pass is the pass that runs.
	forChildren []ChildCommand
	pass        alterPass
	// only is ONLY. isImposed says that the commands follow from a statement on another object, so they may change what is inherited.
	only, isImposed bool
}

// BindAlter binds an ALTER TABLE, and decides whether the table's rows must be rewritten. It also binds ALTER INDEX and ALTER VIEW.
func BindAlter(schema *catalog.Schema, sql string, s *pgquery.AlterTableStmt) (*Alteration, error) {
	return bindAlter(schema, sql, s, false)
}

// BindCascadedAlter is BindAlter for a statement by which CASCADE drops a column. That can be an inherited one.
func BindCascadedAlter(schema *catalog.Schema, sql string, s *pgquery.AlterTableStmt) (*Alteration, error) {
	return bindAlter(schema, sql, s, true)
}

func bindAlter(schema *catalog.Schema, sql string, s *pgquery.AlterTableStmt, isImposed bool) (*Alteration, error) {
	b := newDDLBinder(schema, sql)
	if s.Objtype == pgquery.ObjectType_OBJECT_INDEX {
		return b.alterIndex(s)
	}
	if t := schema.Table(relationName(schema, s.Relation)); t != nil && t.IsView() {
		return b.alterView(t, s)
	}
	if s.Objtype != pgquery.ObjectType_OBJECT_TABLE && s.Objtype != pgquery.ObjectType_OBJECT_VIEW {
		return nil, b.unsupported(s.Relation, "ALTER of anything but tables, views and indexes")
	}
	t, err := b.table(s.Relation)
	if err == nil {
		err = refuseOtherKind(t, s.Objtype)
	}
	if err != nil {
		if s.MissingOk && sqlstate.Of(err) == sqlstate.UndefinedTable {
			return &Alteration{Skipped: []string{fmt.Sprintf("relation %q does not exist", s.Relation.Relname)}}, nil
		}
		return nil, err
	}
	if err := b.beginAlter(t); err != nil {
		return nil, err
	}
	a := &Alteration{Table: t.Copy(), OnlyConstraints: true, only: !s.Relation.Inh, isImposed: isImposed}
	b.reachesChildren = !a.only
	for _, n := range s.Cmds {
		c := n.GetAlterTableCmd()
		if c.Subtype == pgquery.AlterTableType_AT_SetNotNull && t.IsPartitioned() && t.Inheritance.HasChildren {
			if _, err := tableColumn(t, c.Name, 0); err != nil { // PostgreSQL looks it up before the first pass
				return nil, err
			}
		}
		a.OnlyConstraints = a.OnlyConstraints && isConstraintCommand(c)
		b.schedule(passOf(c), func() error { return b.alter(a, c, s.Relation) })
	}
	if err := b.runPasses(a); err != nil {
		return nil, err
	}
	keyChanges := !slices.Equal(a.Table.Key, t.Key)
	if t.Moving != nil && !keyChanges {
		return nil, refuseWhileMoving(t)
	}
	a.Sequences = b.sequences
	// An index or a key by itself is built without blocking writers. With other changes, the table is rewritten in one
	// transaction.
	if b.rewrite.needed || ((a.Build.Name != "" || keyChanges) && len(s.Cmds) > 1) {
		a.Build, a.Rewrites = catalog.Index{}, true
	} else if a.Build.Name != "" {
		a.Build.Filling, a.Table.IndexByID(a.Build.ID).Filling = true, true
	}
	return a, nil
}

// alter applies one command of an ALTER TABLE.
func (b *ddlBinder) alter(a *Alteration, c *pgquery.AlterTableCmd, r *pgquery.RangeVar) error {
	t := a.Table
	switch c.Subtype {
	case pgquery.AlterTableType_AT_AddColumn:
		return b.addColumn(a, c)
	case pgquery.AlterTableType_AT_DropColumn:
		i, err := tableColumn(t, c.Name, 0)
		if err != nil {
			if c.MissingOk {
				a.Skipped = append(a.Skipped, fmt.Sprintf("column %q of relation %q does not exist", c.Name, t.Name))
				return nil
			}
			return err
		}
		if err := cmp.Or(b.refuseInheritedColumn(a, "drop", c.Name), b.refuseOnlyPartitioned(a, "column")); err != nil {
			return err
		}
		return b.dropColumn(a, i, r, c.Behavior == pgquery.DropBehavior_DROP_CASCADE)
	case pgquery.AlterTableType_AT_ColumnDefault, pgquery.AlterTableType_AT_DropNotNull, pgquery.AlterTableType_AT_SetNotNull, pgquery.AlterTableType_AT_AlterColumnType,
		pgquery.AlterTableType_AT_AddIdentity, pgquery.AlterTableType_AT_SetIdentity, pgquery.AlterTableType_AT_DropIdentity, pgquery.AlterTableType_AT_DropExpression:
		return b.alterColumn(a, c)
	case pgquery.AlterTableType_AT_AddInherit, pgquery.AlterTableType_AT_DropInherit, pgquery.AlterTableType_AT_AttachPartition, pgquery.AlterTableType_AT_DetachPartition:
		return nil // package ddl runs these afterwards, as they change two tables
	case pgquery.AlterTableType_AT_ChangeOwner:
		return b.unsupported(r, "OWNER TO together with other changes of ALTER TABLE")
	case pgquery.AlterTableType_AT_SetStatistics, pgquery.AlterTableType_AT_SetStorage:
		a.repeatBelow(c)
		return setColumnClause(t, c)
	case pgquery.AlterTableType_AT_SetCompression, pgquery.AlterTableType_AT_SetOptions, pgquery.AlterTableType_AT_ResetOptions:
		return setColumnClause(t, c)
	case pgquery.AlterTableType_AT_ClusterOn, pgquery.AlterTableType_AT_DropCluster, pgquery.AlterTableType_AT_SetLogged, pgquery.AlterTableType_AT_SetUnLogged,
		pgquery.AlterTableType_AT_ReplicaIdentity, pgquery.AlterTableType_AT_DropOids:
		return setTableClause(t, c)
	case pgquery.AlterTableType_AT_SetTableSpace:
		if isDefaultTablespace(c.Name) {
			return nil
		}
		return b.unsupported(r, "TABLESPACE")
	case pgquery.AlterTableType_AT_SetRelOptions, pgquery.AlterTableType_AT_ResetRelOptions:
		return applyStorageOptions(t, c.Def.GetList().GetItems(), c.Subtype == pgquery.AlterTableType_AT_ResetRelOptions)
	case pgquery.AlterTableType_AT_AddConstraint:
		b.scheduleConstraint(a, c.Def.GetConstraint())
		return nil
	case pgquery.AlterTableType_AT_AlterConstraint:
		return b.alterConstraint(a, c.Def.GetConstraint())
	case pgquery.AlterTableType_AT_ValidateConstraint:
		return b.validateConstraint(a, c.Name)
	case pgquery.AlterTableType_AT_DropConstraint:
		return b.dropNamedConstraint(a, c)
	case pgquery.AlterTableType_AT_EnableRowSecurity, pgquery.AlterTableType_AT_DisableRowSecurity, pgquery.AlterTableType_AT_ForceRowSecurity, pgquery.AlterTableType_AT_NoForceRowSecurity:
		setRowSecurity(t, c.Subtype)
		return nil
	case pgquery.AlterTableType_AT_DisableTrigAll, pgquery.AlterTableType_AT_EnableTrigAll, pgquery.AlterTableType_AT_EnableTrigUser,
		pgquery.AlterTableType_AT_DisableTrigUser, pgquery.AlterTableType_AT_EnableTrig, pgquery.AlterTableType_AT_DisableTrig,
		pgquery.AlterTableType_AT_EnableAlwaysTrig, pgquery.AlterTableType_AT_EnableReplicaTrig:
		return b.enableTriggers(a, c)
	}
	return b.unsupported(r, "ALTER TABLE ... "+alterKeywords(c.Subtype))
}

// alterKeywords returns the SQL keywords of an ALTER TABLE command, such as SET ACCESS METHOD, for error messages.
func alterKeywords(t pgquery.AlterTableType) string {
	switch t {
	case pgquery.AlterTableType_AT_AddOf:
		return "OF"
	case pgquery.AlterTableType_AT_DropOf:
		return "NOT OF"
	}
	words := ""
	for _, c := range strings.TrimPrefix(t.String(), "AT_") {
		if words != "" && unicode.IsUpper(c) {
			words += " "
		}
		words += string(unicode.ToUpper(c))
	}
	return words
}

// addColumn binds ALTER TABLE ADD COLUMN, and schedules the column's constraints. It marks the table for a rewrite if the column is
// generated, has a domain, a sequence or a volatile default, or has a key that the existing rows could violate.
func (b *ddlBinder) addColumn(a *Alteration, c *pgquery.AlterTableCmd) error {
	t, d := a.Table, c.Def.GetColumnDef()
	at := b.positionOf(d.Location)
	yieldKeyName(t, d.Colname)
	switch {
	case t.IsPartition():
		return sqlstate.New(sqlstate.WrongObjectType, "cannot add column to a partition")
	case t.Column(d.Colname) >= 0 && c.MissingOk: // IF NOT EXISTS
		a.Skipped = append(a.Skipped, fmt.Sprintf("column %q of relation %q already exists", d.Colname, t.Name))
		return nil
	case t.Column(d.Colname) >= 0:
		return sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", d.Colname, t.Name).At(at)
	case len(t.Columns) >= maxTableColumns:
		return errTooManyColumns()
	}
	if err := b.refuseOnly(a, sqlstate.InvalidTableDefinition, "column must be added to child tables too"); err != nil {
		return err
	}
	keys, err := b.createColumn(t, d, nil)
	if err != nil {
		return err
	}
	if err := b.bindGenerations(t); err != nil {
		return err
	}
	if err := b.noteAddedColumn(a); err != nil {
		return err
	}
	keys, others, err := b.splitConstraints(keys)
	if err != nil {
		return err
	}
	keys = withoutRepeatedKeys(keys)
	for _, con := range slices.Concat(keys, others) {
		b.scheduleConstraint(a, con)
	}
	// The column is committed before its index is built. That is only atomic if the build cannot fail, and there is no second one.
	mayFail := func(con *pgquery.Constraint) bool {
		return t.Columns[len(t.Columns)-1].Default != "" || con.Contype == pgquery.ConstrType_CONSTR_PRIMARY || con.NullsNotDistinct
	}
	if len(keys) > 1 || slices.ContainsFunc(keys, mayFail) {
		b.rewrite.needed = true
	}
	return nil
}

// noteAddedColumn records that the existing rows need a value for the last column. A rewrite computes a generated column, checks a domain
// and evaluates a volatile default.
func (b *ddlBinder) noteAddedColumn(a *Alteration) error {
	last := len(a.Table.Columns) - 1
	c := &a.Table.Columns[last]
	if a.fills == nil {
		a.fills = map[int]catalog.Column{}
	}
	a.Added, a.fills[last] = append(a.Added, last), *c
	a.passDown(inheritColumn(*c))
	if c.Generated != "" || c.Domain != "" || slices.ContainsFunc(b.sequences, func(q ColumnSequence) bool { return q.Column == last }) {
		b.rewrite.needed = true
		return nil
	}
	e, err := b.exprBinder().defaultOrNull(c)
	if err == nil && plan.IsVolatile(e) {
		b.rewrite.needed = true
	}
	return err
}

// addKey adds a PRIMARY KEY or UNIQUE constraint, also with USING INDEX. A new unique index becomes a.Build, which
// needs a backfill.
func (b *ddlBinder) addKey(a *Alteration, con *pgquery.Constraint) error {
	if con.Indexname != "" {
		return b.addKeyByIndex(a, con)
	}
	if con.Contype == pgquery.ConstrType_CONSTR_PRIMARY {
		return b.addPrimary(a, con)
	}
	x, err := b.createKey(a.Table, con)
	if err == nil {
		a.Build = *x
		b.passKeyDown(a, *x)
	}
	return err
}

// passKeyDown gives the partitions a new key, unless the statement has ONLY.
func (b *ddlBinder) passKeyDown(a *Alteration, x catalog.Index) {
	if !a.only && a.Table.IsPartitioned() {
		b.passedKeys = append(b.passedKeys, passedKey{a.Table, x.ID})
		a.passDown(InheritIndex(a.Table, x))
	}
}

// addKeyByIndex binds ADD CONSTRAINT ... USING INDEX. The unique index becomes that of a UNIQUE constraint. For a
// PRIMARY KEY it is dropped, and the table is rewritten with its columns as the key.
//
// As in PostgreSQL, the index must be unique and valid, and have no expressions and no predicate. It takes the name of the
// constraint.
func (b *ddlBinder) addKeyByIndex(a *Alteration, con *pgquery.Constraint) error {
	t := a.Table
	i := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == con.Indexname })
	if i < 0 {
		return sqlstate.New(sqlstate.UndefinedObject, "index %q does not exist", con.Indexname)
	}
	x := &t.Indexes[i]
	switch {
	case t.IsPartitioned():
		return b.unsupported(con, "ADD CONSTRAINT USING INDEX on a partitioned table")
	case x.Constraint:
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "index %q is already associated with a constraint", x.Name)
	case x.Computes():
		return errComputedKey(x)
	case !x.Unique:
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a unique index", x.Name)
	case x.Filling:
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "index %q is not valid", x.Name)
	case con.Contype == pgquery.ConstrType_CONSTR_PRIMARY && len(b.referrersTo(a, x.ID)) > 0:
		return b.unsupported(con, "a primary key by an index to which foreign keys refer")
	}
	name := cmp.Or(con.Conname, x.Name)
	if name != x.Name && b.nameTakenFor(t)(name) {
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", name)
	}
	if con.Contype != pgquery.ConstrType_CONSTR_PRIMARY {
		x.Name, x.Constraint = name, true
		if con.Deferrable { // its entries differ
			return b.unsupported(con, "a DEFERRABLE constraint with USING INDEX")
		}
		return nil
	}
	con = proto.CloneOf(con) // the statement is bound again for the rewrite
	con.Indexname, con.Conname = "", name
	for _, c := range x.Columns {
		con.Keys = append(con.Keys, &pgquery.Node{Node: &pgquery.Node_String_{String_: &pgquery.String{Sval: t.Columns[c].Name}}})
	}
	if x.Parent != 0 {
		t.EditInheritance().KeyParent = x.Parent
	}
	a.Gone = append(a.Gone, *x)
	t.Indexes = slices.Delete(t.Indexes, i, i+1)
	b.rewrite.needed = true
	return b.addPrimary(a, con)
}

// addPrimary adds a primary key to a table that was created without one. It replaces the hidden rowid.
//
// Rows are stored by their primary key, so a new key moves all of them.
func (b *ddlBinder) addPrimary(a *Alteration, con *pgquery.Constraint) error {
	t := a.Table
	a.NewKey = false
	for _, n := range con.Keys {
		if err := b.alterColumn(a, &pgquery.AlterTableCmd{Subtype: pgquery.AlterTableType_AT_SetNotNull, Name: n.GetString_().GetSval()}); err != nil {
			return err
		}
	}
	if t.Key != nil && !t.HasPrimaryKey() {
		old := t.Key[0]
		t.Columns[old], t.Key = catalog.Column{Type: t.Columns[old].Type, Hidden: true, WasKey: true}, nil
	}
	_, err := b.createKey(t, con)
	if err == nil {
		b.freeKeyName(t)
		b.passKeyDown(a, inheritance.PrimaryKey(t))
	}
	return err
}

// dropKey drops an index by its ID, or the primary key for 0.
func (b *ddlBinder) dropKey(a *Alteration, id uint16, cascade bool) error {
	if id == 0 {
		return b.dropPrimary(a, cascade)
	}
	x := *a.Table.IndexByID(id)
	a.passToPartitions(DropInheritedIndex(x, cascade))
	a.Gone = append(a.Gone, x)
	a.Table.Indexes = slices.DeleteFunc(a.Table.Indexes, func(o catalog.Index) bool { return o.ID == id })
	return b.dropKeyReferrers(a, x, cascade)
}

// dropPrimary drops the primary key. Rows then have a hidden row id as their key.
func (b *ddlBinder) dropPrimary(a *Alteration, cascade bool) error {
	t := a.Table
	if err := b.dropKeyReferrers(a, catalog.Index{Name: t.KeyName()}, cascade); err != nil {
		return err
	}
	if t.Clauses != nil {
		t.EditClauses().Key = nil
	}
	if t.IsPartition() {
		t.EditInheritance().KeyParent = 0
	}
	a.passToPartitions(DropInheritedIndex(inheritance.PrimaryKey(t), cascade))
	t.Key, t.Primary, a.NewKey = []int{len(t.Columns)}, "", true
	t.Columns = append(t.Columns, hiddenKey())
	b.rewrite.needed = true
	return nil
}

// refuseWhileMoving returns an error if the table's rows are being moved to new keys.
func refuseWhileMoving(t *catalog.Table) error {
	if t.Moving == nil {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectInUse, "table %q cannot be changed while its rows are being moved to a new primary key or sharding", t.Name).
		With("", "If the session that began it has ended, run the same ALTER TABLE again.")
}

// dropColumn drops column i with the indexes, constraints and primary key that use it. With cascade it also drops the generated
// columns, foreign keys and triggers that depend on it. The column's position remains, hidden, so that the stored rows stay
// valid.
func (b *ddlBinder) dropColumn(a *Alteration, i int, r *pgquery.RangeVar, cascade bool) error {
	t := a.Table
	if err := cmp.Or(refuseInPartitionKey(t, i, "drop"), b.dropGeneratedReaders(a, i, r, cascade)); err != nil {
		return err
	}
	if err := dropTriggersUsing(t, i, cascade); err != nil {
		return err
	}
	if err := b.dropForeignKeysOf(a, i, cascade); err != nil {
		return err
	}
	if t.Clauses != nil {
		c := t.EditClauses()
		c.Statistics = slices.DeleteFunc(c.Statistics, func(o catalog.StatisticsObject) bool { return slices.Contains(o.Columns, i) })
	}
	if key := t.ShownClauses().Key; slices.Contains(t.Key, i) || (key != nil && slices.Contains(key.Include, i)) {
		if err := b.dropPrimary(a, cascade); err != nil {
			return err
		}
	}
	for _, x := range t.Indexes {
		if usesColumn(&x, i) {
			a.Gone = append(a.Gone, x)
		}
	}
	t.Indexes = slices.DeleteFunc(t.Indexes, func(x catalog.Index) bool { return usesColumn(&x, i) })
	a.passDown(dropInheritedColumn(t.Columns[i].Name, a.only, cascade))
	if err := a.dropChecksOf(i); err != nil {
		return err
	}
	b.disown(t, i)
	t.Columns[i], t.Access = catalog.Column{Type: t.Columns[i].Type, Hidden: true}, t.Access.WithColumn(i, nil)
	return nil
}

// disown takes the sequences of a column from it, to be dropped.
func (b *ddlBinder) disown(t *catalog.Table, column int) {
	for _, id := range t.OwnedBy(column) {
		b.disowned = append(b.disowned, id)
		t.Disown(id)
	}
}

// BindFill returns a query that computes what the existing rows have in one of a.Added.
func BindFill(schema *catalog.Schema, a *Alteration, column int) (*plan.Query, error) {
	return BindDefault(schema, new(a.fills[column]))
}

// BindDefault returns a query that computes the default of a column.
func BindDefault(schema *catalog.Schema, c *catalog.Column) (*plan.Query, error) {
	b := &binder{resolver: resolver{schema: schema}}
	e, err := b.defaultOrNull(c)
	if err != nil {
		return nil, err
	}
	return b.valueQuery(e, c), nil
}

// valueQuery returns a query that computes a value for a column.
func (b *binder) valueQuery(e *plan.Expr, c *catalog.Column) *plan.Query {
	id := b.newID()
	return newQuery(plan.Query{
		Rel:     &plan.Project{Input: &plan.Values{Rows: [][]*plan.Expr{{}}}, Columns: []plan.Computed{{ID: id, Expr: e}}},
		Columns: []plan.Output{{Name: c.Name, ID: id, Type: c.Type}}, Last: b.lastID, Params: b.params, Facts: b.facts, Needs: b.needs,
		Procedures: b.procedures,
	})
}
