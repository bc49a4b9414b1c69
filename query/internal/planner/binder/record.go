package binder

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// explodePrivileges returns a record for each privilege in an aclitem[]. pgAdmin and DBeaver read privileges with it.
const explodePrivileges = "aclexplode"

// privilegeRecords returns the SetFunction for a call of explodePrivileges.
func (b *binder) privilegeRecords(args []*plan.Expr, at int) (r plan.SetFunction, err error) {
	if len(args) != 1 || !isUntyped(args[0]) && args[0].Type != value.ArrayOf(mustType("aclitem")) {
		return r, errNoFunction(explodePrivileges, args, at)
	}
	r.Type = value.Type{Kind: value.Text}
	r.List, err = b.callFunction(system.PrivilegeRecords, args, at)
	return r, err
}

// pairText returns the row (x, n) as a system.Pair, which is stored as text.
func (b *binder) pairText(x, n *plan.Expr, at int) (*plan.Expr, error) {
	e, err := b.callFunction("concat", []*plan.Expr{plan.TextConstant("("), x, plan.TextConstant(","), n, plan.TextConstant(")")}, at)
	if err != nil {
		return nil, err
	}
	c := *e
	c.Type = system.Pair
	return &c, nil
}

// recordField extracts a field from a record of the system catalog: see system.FieldsOf.
func (b *binder) recordField(record *plan.Expr, name string) (*plan.Expr, error) {
	fields := system.FieldsOf(record.Type)
	i := slices.IndexFunc(fields, func(c system.Column) bool { return c.Name == name })
	if i < 0 {
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q not found in data type record", name).At(record.At)
	}
	bare, err := b.callFunction("translate", []*plan.Expr{record, plan.TextConstant("()"), plan.TextConstant("")}, record.At)
	if err != nil {
		return nil, err
	}
	number := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, int64(i+1))}
	e, err := b.callFunction("split_part", []*plan.Expr{bare, plan.TextConstant(","), number}, record.At)
	if err != nil {
		return nil, err
	}
	return plan.Convert(e, fields[i].Type), nil
}

// addFields adds a column for each field of a record that a function of FROM returns.
func (c *functionColumns) addFields(record *plan.Expr) error {
	for _, f := range system.FieldsOf(record.Type) {
		e, err := c.binder.recordField(record, f.Name)
		if err != nil {
			return err
		}
		c.addColumn(f.Name, e)
	}
	return nil
}
