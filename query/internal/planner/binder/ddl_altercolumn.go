package binder

import (
	"cmp"
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// An IdentityChange changes the sequence of an identity column.
type IdentityChange struct {
	Sequence *catalog.Sequence
	Options  []*pgquery.Node
}

// alterColumn applies a command of ALTER TABLE to a column.
func (b *ddlBinder) alterColumn(a *Alteration, c *pgquery.AlterTableCmd) error {
	t := a.Table
	i, err := tableColumn(t, c.Name, 0)
	if err != nil {
		return err
	}
	col := &t.Columns[i]
	if err := b.alterColumnBelow(a, c, col); err != nil {
		return err
	}
	switch c.Subtype {
	case pgquery.AlterTableType_AT_AlterColumnType:
		if err := b.alterType(t, i, c.Def.GetColumnDef()); err != nil {
			return err
		}
		return b.retypeIdentity(a, col, c.Def.GetColumnDef().TypeName)
	case pgquery.AlterTableType_AT_ColumnDefault:
		return b.setDefault(t, col, c.Def)
	case pgquery.AlterTableType_AT_DropExpression:
		if col.Generated == "" && !c.MissingOk {
			return sqlstate.New(sqlstate.NotInPrerequisiteState, "column %q of relation %q is not a stored generated column", col.Name, t.Name)
		}
		col.Generated = ""
	case pgquery.AlterTableType_AT_DropNotNull:
		switch {
		case slices.Contains(t.Key, i):
			return sqlstate.New(sqlstate.InvalidTableDefinition, "column %q is in a primary key", c.Name)
		case col.Identity != "":
			return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is an identity column", col.Name, t.Name)
		}
		col.NotNull = false
	case pgquery.AlterTableType_AT_SetNotNull:
		if !col.NotNull && !slices.Contains(a.Added, i) { // a new column is checked when it is filled
			a.NotNull = append(a.NotNull, i)
		}
		col.NotNull = true
	case pgquery.AlterTableType_AT_AddIdentity:
		if col.Identity != "" {
			return sqlstate.New(sqlstate.NotInPrerequisiteState, "column %q of relation %q is already an identity column", col.Name, t.Name)
		}
		if col.Generated != "" || col.Default != "" {
			return sqlstate.New(sqlstate.NotInPrerequisiteState, "column %q of relation %q already has a default value", col.Name, t.Name)
		}
		if !col.NotNull {
			return sqlstate.New(sqlstate.NotInPrerequisiteState, "column %q of relation %q must be declared NOT NULL before identity can be added", col.Name, t.Name)
		}
		return b.addIdentity(t, i, col, c.Def.GetConstraint())
	case pgquery.AlterTableType_AT_SetIdentity:
		return b.setIdentity(a, col, c.Def.GetList().GetItems())
	case pgquery.AlterTableType_AT_DropIdentity:
		return b.dropIdentity(t, i, c.MissingOk)
	}
	return nil
}

// alterColumnBelow passes a command of alterColumn down if children repeat it. It refuses one that would set the column apart from
// that of a parent or a child.
func (b *ddlBinder) alterColumnBelow(a *Alteration, c *pgquery.AlterTableCmd, col *catalog.Column) (err error) {
	if a.Table.Inheritance == nil {
		return nil
	}
	switch c.Subtype {
	case pgquery.AlterTableType_AT_AlterColumnType:
		err = cmp.Or(b.refuseInheritedColumn(a, "alter", c.Name),
			b.refuseOnly(a, sqlstate.InvalidTableDefinition, fmt.Sprintf("type of inherited column %q must be changed in child tables too", c.Name)))
	case pgquery.AlterTableType_AT_DropExpression:
		err = cmp.Or(b.refuseOnly(a, sqlstate.FeatureNotSupported, "ALTER TABLE / DROP EXPRESSION must be applied to child tables too"),
			b.refuseInheritedColumn(a, "drop generation expression from", c.Name))
	case pgquery.AlterTableType_AT_DropNotNull:
		err = b.refuseOnlyPartitioned(a, "constraint")
	case pgquery.AlterTableType_AT_SetNotNull:
		if col.NotNull && a.Table.IsPartitioned() { // so it is in all partitions
			return nil
		}
	case pgquery.AlterTableType_AT_AddIdentity, pgquery.AlterTableType_AT_SetIdentity, pgquery.AlterTableType_AT_DropIdentity:
		return nil
	}
	a.repeatBelow(c)
	return err
}

// setDefault sets the default of a column, or drops it if def is nil.
func (b *ddlBinder) setDefault(t *catalog.Table, col *catalog.Column, def *pgquery.Node) (err error) {
	if col.Identity != "" {
		return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is an identity column", col.Name, t.Name).
			With("", "Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY instead.")
	}
	if col.Generated != "" {
		return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is a generated column", col.Name, t.Name)
	}
	if col.Default = ""; def != nil {
		col.Default, err = b.checkDefault(col, def)
	}
	return err
}

// dropIdentity makes column i an ordinary column, and detaches its sequence.
func (b *ddlBinder) dropIdentity(t *catalog.Table, i int, missingOK bool) error {
	col := &t.Columns[i]
	if col.Identity == "" && missingOK {
		return nil
	} else if col.Identity == "" {
		return errNoIdentity(t, col)
	}
	b.disown(t, i)
	col.Identity, col.Default = "", ""
	return nil
}

func errNoIdentity(t *catalog.Table, c *catalog.Column) error {
	return sqlstate.New(sqlstate.NotInPrerequisiteState, "column %q of relation %q is not an identity column", c.Name, t.Name)
}

// setIdentity binds SET GENERATED, and options of the column's sequence.
//
// The sequence is not changed here. The options go to a.Identities, unless the same statement creates it.
func (b *ddlBinder) setIdentity(a *Alteration, c *catalog.Column, options []*pgquery.Node) error {
	if c.Identity == "" {
		return errNoIdentity(a.Table, c)
	}
	change := IdentityChange{}
	for _, n := range options {
		if d := n.GetDefElem(); d.Defname == "generated" {
			c.Identity = catalog.Identity(string(d.Arg.GetInteger().GetIval()))
		} else {
			change.Options = append(change.Options, n)
		}
	}
	if len(change.Options) == 0 {
		return nil
	}
	position := a.Table.Column(c.Name)
	if i := slices.IndexFunc(b.sequences, func(q ColumnSequence) bool { return q.Column == position }); i >= 0 { // the same statement creates it
		return b.applySequenceOptions(&b.sequences[i].SequenceChange, change.Options, false)
	}
	change.Sequence = b.schema.SequenceByID(a.Table.OwnedBy(position)[0])
	a.Identities = append(a.Identities, change)
	return nil
}

// retypeIdentity gives the sequence of an identity column the column's new type. It does nothing for other columns.
func (b *ddlBinder) retypeIdentity(a *Alteration, c *catalog.Column, to *pgquery.TypeName) error {
	if c.Identity == "" {
		return nil
	}
	as := pgquery.MakeSimpleDefElemNode("as", &pgquery.Node{Node: &pgquery.Node_TypeName{TypeName: to}}, to.Location)
	return b.setIdentity(a, c, []*pgquery.Node{as})
}
