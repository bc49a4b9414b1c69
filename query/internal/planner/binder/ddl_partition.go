package binder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/partition"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

var partitionStrategies = map[pgquery.PartitionStrategy]partition.Strategy{
	pgquery.PartitionStrategy_PARTITION_STRATEGY_RANGE: partition.Range,
	pgquery.PartitionStrategy_PARTITION_STRATEGY_LIST:  partition.List,
	pgquery.PartitionStrategy_PARTITION_STRATEGY_HASH:  partition.Hash,
}

// bindPartitionBy makes a new table a partitioned one.
func (b *ddlBinder) bindPartitionBy(t *catalog.Table, s *pgquery.CreateStmt) error {
	h, asIndex := t.EditInheritance(), &pgquery.IndexStmt{Relation: s.Relation}
	h.Strategy = partitionStrategies[s.Partspec.Strategy]
	switch {
	case s.InhRelations != nil && s.Partbound == nil:
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot create partitioned table as inheritance child")
	case h.Strategy == partition.List && len(s.Partspec.PartParams) > 1:
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use \"list\" partition strategy with more than one column")
	}
	for _, n := range s.Partspec.PartParams {
		e := n.GetPartitionElem()
		part := &pgquery.IndexElem{Name: e.Name, Expr: e.Expr, Collation: e.Collation, Opclass: e.Opclass}
		asIndex.IndexParams = append(asIndex.IndexParams, &pgquery.Node{Node: &pgquery.Node_IndexElem{IndexElem: part}})
	}
	key := new(catalog.Index)
	if err := cmp.Or(b.defineIndex(t, key, asIndex), b.refuseZoneArithmetic(t, asIndex)); err != nil {
		return err
	}
	switch {
	case key.Expressions != nil && key.Reads == nil:
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use constant expression as partition key")
	case slices.ContainsFunc(key.Inputs(), func(i int) bool { return t.Columns[i].Generated != "" }):
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use generated column in partition key")
	}
	for i := range key.Columns {
		if typ := partType(t, key, i); h.Strategy == partition.Hash && !partition.CanHash(typ.Kind) {
			return b.unsupported(s.Partspec, "PARTITION BY HASH of type "+typeText(typ))
		}
	}
	h.Key = key
	return nil
}

// BindPartitionKey binds all parts of the key of a partitioned table.
func BindPartitionKey(t *catalog.Table) (*plan.IndexExpressions, error) {
	b, out := &binder{resolver: resolver{schema: t.Scope(), stored: true}}, new(plan.IndexExpressions)
	s := b.rowScope(t)
	for _, column := range s.sources[0].columns {
		out.Columns, out.Types = append(out.Columns, column.id), append(out.Types, column.typ)
	}
	computed, _, err := b.indexParts(s, t.Inheritance.Key)
	if err != nil {
		return nil, err
	}
	for _, c := range t.Inheritance.Key.Columns {
		if c < 0 {
			out.List = append(out.List, computed[-c-1])
		} else {
			out.List = append(out.List, plan.ColumnRef(out.Columns[c], out.Types[c]))
		}
	}
	return out, nil
}

// refuseInPartitionKey returns an error if a column that is about to be dropped or converted is part of the partition key.
func refuseInPartitionKey(t *catalog.Table, column int, verb string) error {
	if !t.IsPartitioned() || !slices.Contains(t.Inheritance.Key.Inputs(), column) {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot %s column %q because it is part of the partition key of relation %q", verb, t.Columns[column].Name, t.Name)
}

// An Evaluator returns the value of a query of one expression.
type Evaluator func(q *plan.Query) (value.Value, error)

// BindBound binds the FOR VALUES clause of a new partition, and checks it against the other partitions.
func BindBound(schema *catalog.Schema, sql string, parent *catalog.Table, name string, s *pgquery.PartitionBoundSpec, eval Evaluator) (*partition.Bound, error) {
	b, h := newDDLBinder(schema, sql), parent.Inheritance
	invalid := func(format string, args ...any) error {
		return sqlstate.New(sqlstate.InvalidTableDefinition, format, args...).At(b.positionOf(s.Location))
	}
	bound, strategy := new(partition.Bound), strings.ToLower(string(h.Strategy))
	for i := range h.Key.Columns {
		bound.Types = append(bound.Types, partType(parent, h.Key, i))
	}
	var err error
	switch n := len(bound.Types); {
	case s.IsDefault && h.Strategy == partition.Hash:
		err = invalid("a hash-partitioned table may not have a default partition")
	case s.IsDefault:
	case s.Strategy != strategy[:1]:
		err = invalid("invalid bound specification for a %s partition", strategy)
	case h.Strategy == partition.Hash && s.Remainder >= s.Modulus:
		err = invalid("remainder for hash partition must be less than modulus")
	case h.Strategy == partition.Hash:
		bound.Modulus, bound.Remainder = uint64(s.Modulus), uint64(s.Remainder)
	case h.Strategy == partition.List:
		bound.In, err = b.listDatums(s.Listdatums, bound.Types[0], eval)
	case len(s.Lowerdatums) != n || len(s.Upperdatums) != n:
		err = invalid("FROM and TO must specify exactly one value per partitioning column")
	default:
		if bound.From, err = b.rangeDatums(s.Lowerdatums, bound.Types, eval); err == nil {
			bound.To, err = b.rangeDatums(s.Upperdatums, bound.Types, eval)
		}
	}
	if err != nil {
		return nil, err
	}
	others, err := inheritance.PartitionsOf(schema, parent)
	if err != nil {
		return nil, err
	}
	i, err := others.Conflict(bound)
	if i != partition.None {
		err = sqlstate.New(sqlstate.InvalidObjectDefinition, "partition %q would overlap partition %q", name, others.Tables[i].Name)
	}
	return bound, err
}

func (b *ddlBinder) listDatums(nodes []*pgquery.Node, t value.Type, eval Evaluator) (list []partition.Datum, err error) {
	for _, n := range nodes {
		d, err := b.boundDatum(n, t, eval)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(list, d) {
			list = append(list, d)
		}
	}
	return list, nil
}

func (b *ddlBinder) rangeDatums(nodes []*pgquery.Node, types []value.Type, eval Evaluator) (list []partition.Datum, err error) {
	for i, n := range nodes {
		var d partition.Datum
		if fields := n.GetColumnRef().GetFields(); len(fields) == 1 {
			d.Infinity = map[string]int{"minvalue": -1, "maxvalue": 1}[fields[0].GetString_().GetSval()]
		}
		if d.Infinity == 0 {
			d, err = b.boundDatum(n, types[i], eval)
		}
		switch {
		case err != nil:
			return nil, err
		case d.Null:
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot specify NULL in range bound")
		case i > 0 && list[i-1].Infinity != 0 && d != list[i-1]:
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "every bound following %s must also be %[1]s", list[i-1].SQL(types[i-1]))
		}
		list = append(list, d)
	}
	return list, nil
}

// boundDatum computes an expression of a bound.
func (b *ddlBinder) boundDatum(n *pgquery.Node, t value.Type, eval Evaluator) (d partition.Datum, err error) {
	inner, c := b.exprBinder(), &catalog.Column{Name: "partition key", Type: t}
	e, err := inner.expr(&scope{place: "partition bound"}, n)
	if sqlstate.Of(err) == sqlstate.UndefinedColumn || (err == nil && plan.ContainsSubquery(e)) {
		return d, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use column reference or subquery in partition bound expression")
	}
	if err == nil {
		e, err = inner.assign(e, c)
	}
	if err != nil {
		return d, err
	}
	v, err := eval(inner.valueQuery(e, c))
	return partition.Datum{Text: v.String(), Null: v.IsNull()}, err
}

// CheckPartitioned returns an error if a partitioned table has something that its partitions could not enforce each by itself.
func CheckPartitioned(t *catalog.Table) error {
	if !t.IsPartitioned() {
		return nil
	}
	for _, x := range inheritance.Indexes(t) {
		if (x.Unique || x.Constraint) && slices.ContainsFunc(t.Inheritance.Key.Columns, func(c int) bool { return c < 0 || !slices.Contains(x.Columns, c) }) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "unique constraint on partitioned table must include all partitioning columns").
				With(fmt.Sprintf("%q on table %q lacks a part of the partition key.", x.Name, t.Name), "")
		}
	}
	switch {
	case slices.ContainsFunc(t.Checks, func(c catalog.Check) bool { return c.NoInherit }):
		return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot add NO INHERIT constraint to partitioned table %q", t.Name)
	case slices.ContainsFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Unvalidated }):
		return sqlstate.New(sqlstate.WrongObjectType, "cannot add NOT VALID foreign key on partitioned table %q", t.Name)
	}
	return nil
}
