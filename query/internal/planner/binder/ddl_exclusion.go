package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// exclusionOperators are the commutative operators of the operator classes.
var exclusionOperators = []string{"=", "<>", "&&", "-|-", "~="}

// constraintIndex returns the index of a PRIMARY KEY, UNIQUE or EXCLUDE constraint, without an ID.
func (b *ddlBinder) constraintIndex(t *catalog.Table, c *pgquery.Constraint) (catalog.Index, error) {
	element := func(name *pgquery.Node) *pgquery.Node {
		return &pgquery.Node{Node: &pgquery.Node_IndexElem{IndexElem: &pgquery.IndexElem{Name: name.GetString_().GetSval()}}}
	}
	s := &pgquery.IndexStmt{Relation: &pgquery.RangeVar{Location: c.Location}, AccessMethod: c.AccessMethod, Options: c.Options, TableSpace: c.Indexspace, WhereClause: c.WhereClause}
	e := &catalog.Exclusion{IsUnique: c.Exclusions == nil, Deferrable: c.Deferrable, Deferred: c.Initdeferred}
	for _, n := range c.Keys {
		s.IndexParams, e.Operators = append(s.IndexParams, element(n)), append(e.Operators, "=")
	}
	for _, n := range c.Exclusions {
		pair := n.GetList().GetItems()
		_, operator := parse.QualifiedName(pair[1].GetList().GetItems())
		s.IndexParams, e.Operators = append(s.IndexParams, pair[0]), append(e.Operators, operator)
	}
	for _, n := range c.Including {
		s.IndexIncludingParams = append(s.IndexIncludingParams, element(n))
	}
	x := catalog.Index{Name: c.Conname, Constraint: true, Unique: e.IsUnique && !e.Deferrable, NullsNotDistinct: c.NullsNotDistinct}
	if err := cmp.Or(b.defineIndex(t, &x, s), b.refuseZoneArithmetic(t, s)); err != nil || x.Unique {
		return x, err
	}
	x.Form = cmp.Or(x.Form, new(catalog.IndexForm))
	x.Form.Exclusion = e
	return x, b.checkExclusion(t, &x)
}

// checkExclusion returns an error if an operator of a constraint does not suit its part of the index.
func (b *ddlBinder) checkExclusion(t *catalog.Table, x *catalog.Index) error {
	if x.Method() == opclass.GIN || x.Method() == opclass.BRIN {
		return sqlstate.New(sqlstate.FeatureNotSupported, "access method %q does not support exclusion constraints", x.Method())
	}
	for i, operator := range x.Exclusion().Operators {
		if !slices.Contains(exclusionOperators, operator) || (operator != "=" && (x.Method() == opclass.BTree || x.Method() == opclass.Hash)) {
			return sqlstate.New(sqlstate.WrongObjectType, "operator %s is not commutative, or not one of the index's operator class", operator)
		}
		n, err := parseExpr("$1 " + operator + " $1")
		if err == nil {
			inner := &binder{resolver: resolver{schema: b.schema, stored: true}, params: []value.Type{partType(t, x, i)}}
			_, err = inner.condition(&scope{}, n, "EXCLUDE")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// indexLabel returns the end of the generated name of an index.
func indexLabel(x *catalog.Index) string {
	switch e := x.Exclusion(); {
	case e != nil && !e.IsUnique:
		return "excl"
	case x.Constraint:
		return "key"
	}
	return "idx"
}
