package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// maxTableColumns is the maximum number of columns of a table.
const maxTableColumns = 1_600

func errTooManyColumns() error {
	return sqlstate.New(sqlstate.TooManyColumns, "tables can have at most %d columns", maxTableColumns)
}

// BindCreateTable binds a CREATE TABLE. It returns the table and the sequences of its columns, which have no IDs
// and no distribution yet.
func BindCreateTable(schema *catalog.Schema, sql string, s *pgquery.CreateStmt) (*catalog.Table, []ColumnSequence, error) {
	b := newDDLBinder(schema, sql)
	t, err := b.createTable(s)
	return t, b.sequences, err
}

// NewRelationName returns the qualified name of a new table or sequence: without a schema, it is created in the first one of the
// search path.
func NewRelationName(schema *catalog.Schema, r *pgquery.RangeVar) string {
	return catalog.QualifiedName(CreationNamespace(schema, r), r.Relname)
}

// IsTemporary reports whether a new object is a temporary one, by TEMPORARY or by its schema.
func IsTemporary(schema *catalog.Schema, r *pgquery.RangeVar) bool {
	namespace := cmp.Or(r.Schemaname, schema.CreationNamespace())
	return r.Relpersistence == "t" || namespace == catalog.OwnTemporary || namespace != "" && namespace == schema.TemporaryNamespace()
}

// CreationNamespace returns the schema in which a new object is created: the session's temporary schema, the named
// one, or the first one of the search path.
func CreationNamespace(schema *catalog.Schema, r *pgquery.RangeVar) string {
	if IsTemporary(schema, r) {
		return schema.TemporaryNamespace()
	}
	return cmp.Or(r.Schemaname, schema.CreationNamespace())
}

// checkNewRelationName returns the namespace, empty for public, and the name of a new table or sequence. It returns an error if
// the name is taken, or if the schema is missing or does not allow the relation.
func (b *ddlBinder) checkNewRelationName(r *pgquery.RangeVar) (namespace, name string, err error) {
	at := b.positionOf(r.Location)
	schemaName := CreationNamespace(b.schema, r)
	switch {
	case r.Relpersistence == "t" && r.Schemaname != "" && r.Schemaname != catalog.OwnTemporary && r.Schemaname != schemaName:
		err = sqlstate.New(sqlstate.InvalidTableDefinition, "cannot create temporary relation in non-temporary schema").At(at)
	case schemaName == "":
		err = sqlstate.New(sqlstate.UndefinedSchema, "no schema has been selected to create in").At(at)
	case !system.Exists(b.schema, schemaName):
		err = sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", schemaName).At(at)
	case schemaName == system.Catalog || schemaName == system.Information:
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to create \"%s.%s\"", schemaName, r.Relname).
			With("System catalog modifications are currently disallowed.", "").At(at)
	case b.schema.IsNameTaken(catalog.QualifiedName(schemaName, r.Relname)):
		err = sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", r.Relname).At(at)
	case b.schema.Types[catalog.QualifiedName(schemaName, r.Relname)] != nil: // in PostgreSQL each table has a type
		err = sqlstate.New(sqlstate.DuplicateObject, "type %q already exists", r.Relname).At(at)
	}
	if schemaName == system.Public {
		schemaName = ""
	}
	return schemaName, r.Relname, err
}

// createTable binds a CREATE TABLE to the definition of the table. A table without a primary key gets a hidden row id.
//
// It binds columns first, then generation expressions, keys, and finally CHECK and FOREIGN KEY constraints. Each step can
// refer to all results of those before, wherever they stand in the statement; a foreign key can refer to the table's own
// key.
func (b *ddlBinder) createTable(s *pgquery.CreateStmt) (*catalog.Table, error) {
	if err := b.refuseTableClauses(s); err != nil {
		return nil, err
	}
	namespace, name, err := b.checkNewRelationName(s.Relation)
	if err != nil {
		return nil, err
	}
	if len(s.TableElts) > maxTableColumns {
		return nil, errTooManyColumns()
	}
	t := &catalog.Table{Namespace: namespace, Name: name, OnCommit: onCommit[s.Oncommit], WholeTypes: true}
	if s.Oncommit > pgquery.OnCommitAction_ONCOMMIT_NOOP && !catalog.IsTemporary(namespace) {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "ON COMMIT can only be used on temporary tables")
	}
	if s.Relation.Relpersistence == "u" {
		t.EditClauses().Unlogged = true
	}
	if err := applyStorageOptions(t, s.Options, false); err != nil {
		return nil, err
	}
	parents, err := b.inheritColumns(t, s)
	if err != nil {
		return nil, err
	}
	constraints, like, err := b.createColumns(t, s.TableElts)
	if err == nil {
		err = b.bindGenerations(t)
	}
	if err == nil && s.Partspec != nil {
		err = b.bindPartitionBy(t, s)
	}
	if err == nil && s.Partbound != nil {
		err = b.inheritInNew(t, adoptIndexes(parents[0]))
	}
	if err == nil {
		err = b.createConstraints(t, constraints, like)
	}
	for i := 0; err == nil && i < len(parents); i++ {
		err = b.inheritInNew(t, adoptConstraints(parents[i]))
	}
	if err != nil {
		return nil, err
	}
	b.freeKeyName(t)
	t.MarkAllValid() // there are no rows yet
	return t, CheckPartitioned(t)
}

// createConstraints adds the keys and then the other constraints of a new table. like is from createColumns.
func (b *ddlBinder) createConstraints(t *catalog.Table, constraints []*pgquery.Constraint, like []func() error) error {
	keys, others, err := b.splitConstraints(constraints)
	if err != nil {
		return err
	}
	for _, c := range withoutRepeatedKeys(keys) {
		if _, err := b.createKey(t, c); err != nil {
			return err
		}
	}
	if err := inOrder(like...); err != nil {
		return err
	}
	if t.Key == nil {
		t.Key = []int{len(t.Columns)}
		t.Columns = append(t.Columns, hiddenKey())
	}
	for i := 0; err == nil && i < len(others); i++ {
		_, err = b.addConstraint(t, others[i])
	}
	return err
}

// refuseTableClauses returns an error if CREATE TABLE has an unsupported clause.
func (b *ddlBinder) refuseTableClauses(s *pgquery.CreateStmt) error {
	for _, part := range []struct {
		name    string
		present bool
	}{
		{"CREATE TABLE OF a type", s.OfTypename != nil},
		{"a WITH option other than a storage parameter", slices.ContainsFunc(s.Options, func(n *pgquery.Node) bool { return !isStorageOption(n.GetDefElem()) })},
		{"TABLESPACE", !isDefaultTablespace(s.Tablespacename)},
		{"USING", s.AccessMethod != "" && s.AccessMethod != "heap"},
	} {
		if part.present {
			return b.unsupported(s.Relation, part.name)
		}
	}
	return nil
}

// createColumns adds the columns of CREATE TABLE. It returns what must be bound after all columns: the constraints, and for each
// LIKE a function that copies its keys, indexes and constraints.
func (b *ddlBinder) createColumns(t *catalog.Table, elements []*pgquery.Node) (keys []*pgquery.Constraint, like []func() error, err error) {
	for _, n := range elements {
		if c := n.GetConstraint(); c != nil {
			keys = append(keys, c)
			continue
		}
		if l := n.GetTableLikeClause(); l != nil {
			copyConstraints, err := b.createLike(t, l)
			if err != nil {
				return nil, nil, err
			}
			like = append(like, copyConstraints)
			continue
		}
		err := declareColumn(t, n.GetColumnDef().Colname, func(inherited *catalog.Column) error {
			more, err := b.createColumn(t, n.GetColumnDef(), inherited)
			if keys == nil { // most tables have one
				keys = more
			} else {
				keys = append(keys, more...)
			}
			return err
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return keys, like, nil
}

var onCommit = map[pgquery.OnCommitAction]catalog.OnCommit{
	pgquery.OnCommitAction_ONCOMMIT_DELETE_ROWS: catalog.OnCommitDelete, pgquery.OnCommitAction_ONCOMMIT_DROP: catalog.OnCommitDrop,
}

// hiddenKey is the primary key of a table that was declared without one.
func hiddenKey() catalog.Column {
	return catalog.Column{Name: "rowid", Type: value.Type{Kind: value.Int8}, NotNull: true, Hidden: true}
}

// yieldKeyName renames the hidden key of a table if a column is about to get its name.
func yieldKeyName(t *catalog.Table, name string) {
	if i := t.Column(name); i >= 0 && t.Columns[i].Hidden {
		for t.Column(name) >= 0 {
			name += "_"
		}
		t.Columns[i].Name = name
	}
}

// isOptionOn returns the value of a Boolean option of a table.
func isOptionOn(d *pgquery.DefElem) (on bool, err error) {
	text := d.Arg.GetString_().GetSval()
	switch {
	case d.Arg == nil:
		return true, nil
	case d.Arg.GetInteger() != nil:
		return d.Arg.GetInteger().Ival != 0, nil
	case d.Arg.GetTypeName() != nil: // the grammar reads off as the name of a type
		_, text = parse.QualifiedName(d.Arg.GetTypeName().Names)
	}
	v, err := value.Parse(text, plan.Boolean)
	if err != nil {
		return false, sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for boolean option %q: %s", d.Defname, text)
	}
	return v.Bool(), nil
}

func isDefaultTablespace(name string) bool { return name == "" || name == "pg_default" }

// createColumn adds a column to a table. It returns the column's PRIMARY KEY, UNIQUE, FOREIGN KEY and CHECK
// constraints, which the caller binds for the table. inherited may be nil.
func (b *ddlBinder) createColumn(t *catalog.Table, d *pgquery.ColumnDef, inherited *catalog.Column) (keys []*pgquery.Constraint, err error) {
	at := b.positionOf(d.Location)
	if t.Column(d.Colname) >= 0 {
		return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", d.Colname).At(at)
	}
	c, isSerial, err := b.typedColumn(d, inherited)
	if err != nil {
		return nil, err
	}
	seen := map[pgquery.ConstrType]bool{}
	for _, n := range d.Constraints {
		con := n.GetConstraint()
		seen[con.Contype] = true
		if seen[pgquery.ConstrType_CONSTR_NULL] && (seen[pgquery.ConstrType_CONSTR_NOTNULL] || seen[pgquery.ConstrType_CONSTR_IDENTITY]) {
			return nil, sqlstate.New(sqlstate.SyntaxError, "conflicting NULL/NOT NULL declarations for column %q of table %q", c.Name, t.Name).At(b.positionOf(con.Location))
		}
		isTableConstraint, err := b.columnConstraint(t, &c, con, isSerial)
		if err != nil {
			return nil, err
		}
		if isTableConstraint {
			keys = append(keys, con)
		}
	}
	if seen[pgquery.ConstrType_CONSTR_GENERATED] && (isSerial || seen[pgquery.ConstrType_CONSTR_DEFAULT] || seen[pgquery.ConstrType_CONSTR_IDENTITY]) {
		return nil, sqlstate.New(sqlstate.SyntaxError, "both default and generation expression specified for column %q of table %q", c.Name, t.Name).At(at)
	}
	if isSerial {
		if seen[pgquery.ConstrType_CONSTR_IDENTITY] {
			return nil, sqlstate.New(sqlstate.SyntaxError, "both default and identity specified for column %q of table %q", c.Name, t.Name).At(at)
		}
		if err := b.addColumnSequence(t, len(t.Columns), &c, nil); err != nil {
			return nil, err
		}
	}
	t.Columns = append(t.Columns, c)
	return keys, nil
}

// typedColumn returns a new column with its type and collation. That of a partition has those of the inherited column.
func (b *ddlBinder) typedColumn(d *pgquery.ColumnDef, inherited *catalog.Column) (c catalog.Column, isSerial bool, err error) {
	switch {
	case d.TypeName == nil && inherited == nil:
		return c, false, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", d.Colname).At(b.positionOf(d.Location))
	case d.TypeName == nil:
		c = *inherited
		c.Default = ""
		return c, false, nil
	}
	c.Name = d.Colname
	c.Type.Kind, isSerial = serialType(d.TypeName)
	if !isSerial {
		err = b.setColumnType(&c, d.TypeName)
	}
	if err == nil && d.CollClause != nil {
		c.ASCIICase, err = b.asciiCase(d.CollClause, c.Type)
	}
	return c, isSerial, err
}

// columnConstraint applies a constraint to c, the next column of t. It reports whether the constraint belongs to the table instead,
// and is left to the caller.
func (b *ddlBinder) columnConstraint(t *catalog.Table, c *catalog.Column, con *pgquery.Constraint, isSerial bool) (isTableConstraint bool, err error) {
	switch con.Contype {
	case pgquery.ConstrType_CONSTR_NULL:
	case pgquery.ConstrType_CONSTR_NOTNULL:
		c.NotNull = true
	case pgquery.ConstrType_CONSTR_DEFAULT:
		if c.Default != "" || isSerial {
			return false, sqlstate.New(sqlstate.SyntaxError, "multiple default values specified for column %q of table %q", c.Name, t.Name).At(b.positionOf(con.Location))
		}
		if c.Default, err = b.checkDefault(c, con.RawExpr); err != nil {
			return false, err
		}
	case pgquery.ConstrType_CONSTR_IDENTITY:
		if err := b.addIdentity(t, len(t.Columns), c, con); err != nil {
			return false, err
		}
	case pgquery.ConstrType_CONSTR_GENERATED:
		if slices.ContainsFunc(b.generations, func(g generation) bool { return g.column == len(t.Columns) }) {
			return false, sqlstate.New(sqlstate.SyntaxError, "multiple generation clauses specified for column %q of table %q", c.Name, t.Name).At(b.positionOf(con.Location))
		}
		b.generations = append(b.generations, generation{len(t.Columns), con.RawExpr})
	case pgquery.ConstrType_CONSTR_PRIMARY, pgquery.ConstrType_CONSTR_UNIQUE:
		con.Keys = []*pgquery.Node{{Node: &pgquery.Node_String_{String_: &pgquery.String{Sval: c.Name}}}}
		return true, nil
	case pgquery.ConstrType_CONSTR_FOREIGN:
		con.FkAttrs = []*pgquery.Node{{Node: &pgquery.Node_String_{String_: &pgquery.String{Sval: c.Name}}}}
		return true, nil
	default:
		if con.Contype != pgquery.ConstrType_CONSTR_CHECK && !isConstraintAttribute(con) {
			return false, b.unsupported(con, "this constraint")
		}
		return true, nil
	}
	return false, nil
}

// setColumnType sets the type of a column from a type name, which may be that of a domain.
func (b *ddlBinder) setColumnType(c *catalog.Column, n *pgquery.TypeName) error {
	if err := b.setFieldType(c, n); err != nil {
		return err
	}
	return checkStorable(c.Name, c.Type)
}

// setFieldType is setColumnType for a field of a record, which can be of any record type.
func (b *resolver) setFieldType(c *catalog.Column, n *pgquery.TypeName) error {
	if d := b.domainOf(n); d != nil {
		c.Type, c.Domain, c.ASCIICase = domainType(d, n.ArrayBounds != nil).Base(), d.QualifiedName(), d.Domain.Base.Collation != plan.DefaultCollation
		return nil
	}
	t, err := b.typeName(n)
	switch {
	case err != nil:
		return err
	case !isColumnType(t):
		return sqlstate.New(sqlstate.FeatureNotSupported, "a column of type %s is not supported", system.NameOf(t)).At(b.positionOf(n.Location))
	}
	c.Type, c.Domain = t, ""
	return nil
}

// isColumnType reports whether a column can have a type. Most types of the system catalog are texts with rules that only casts apply.
func isColumnType(t value.Type) bool {
	return t.OID == 0 || t.OID == nameType.OID || t.Definition != "" || isOIDType(plan.ScalarType(t))
}

// checkDefault checks the default of a column, and returns it as SQL.
//
// The catalog stores a default as SQL text, which each statement binds again. So now() or nextval() are evaluated for each
// new row, and not here.
func (b *ddlBinder) checkDefault(c *catalog.Column, n *pgquery.Node) (string, error) {
	inner := b.exprBinder()
	e, err := inner.expr(&scope{place: "DEFAULT expressions"}, n)
	if err == nil && plan.ContainsSubquery(e) {
		return "", sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in DEFAULT expression").At(e.At)
	}
	if err == nil {
		_, err = inner.assign(e, c)
	}
	if err != nil {
		return "", err
	}
	text, err := inner.storedSQL(n)
	if err != nil {
		return "", err
	}
	return b.canonicalNextval(text)
}

// createKey adds a PRIMARY KEY, UNIQUE or EXCLUDE constraint to a table. For the last two it returns the index,
// which may exist with an unfinished backfill.
func (b *ddlBinder) createKey(t *catalog.Table, c *pgquery.Constraint) (*catalog.Index, error) {
	primary := c.Contype == pgquery.ConstrType_CONSTR_PRIMARY
	switch {
	case c.Indexname != "":
		return nil, b.unsupported(c, "USING INDEX")
	case primary && c.Deferrable:
		return nil, b.unsupported(c, "a DEFERRABLE primary key")
	case c.Exclusions != nil && t.IsPartitioned():
		return nil, b.unsupported(c, "an exclusion constraint on a partitioned table")
	}
	at := b.positionOf(c.Location)
	if kind, _ := findConstraint(t, c.Conname); kind != noConstraint {
		return nil, sqlstate.New(sqlstate.DuplicateObject, "constraint %q for relation %q already exists", c.Conname, t.Name).At(at)
	}
	names := make([]string, len(c.Keys))
	for i, n := range c.Keys {
		names[i] = n.GetString_().GetSval()
		if slices.Contains(names[:i], names[i]) {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q appears twice in %s constraint", names[i], map[bool]string{true: "primary key", false: "unique"}[primary]).At(at)
		}
	}
	columns, err := b.keyColumns(t, names, "column %q named in key does not exist", at)
	if err != nil {
		return nil, err
	}
	x := catalog.Index{Name: c.Conname, Columns: columns, Unique: true, NullsNotDistinct: c.NullsNotDistinct, Constraint: true}
	if c.Deferrable || len(c.Exclusions)+len(c.Including)+len(c.Options)+len(c.Indexspace) > 0 {
		if x, err = b.constraintIndex(t, c); err != nil {
			return nil, err
		}
	}
	if !primary {
		if unfinished := unfinishedIndex(t, x); unfinished != nil {
			return unfinished, nil
		}
		if x.Name, err = b.indexName(t, x, at); err != nil {
			return nil, err
		}
		t.AddIndex(x)
		return &t.Indexes[len(t.Indexes)-1], nil
	}
	if t.Key != nil {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "multiple primary keys for table %q are not allowed", t.Name).At(at)
	}
	if c.Conname != "" && b.nameTakenFor(t)(c.Conname) {
		return nil, sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", c.Conname).At(at)
	}
	t.Key, t.Primary = columns, c.Conname
	if x.Form != nil || t.Clauses != nil {
		t.EditClauses().Key = x.Form
	}
	for _, i := range columns {
		t.Columns[i].NotNull = true
	}
	return nil, nil
}
