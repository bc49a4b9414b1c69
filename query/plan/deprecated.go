package plan

import (
	"context"
	"slices"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// Aggregate is [plan.Aggregate].
//
// Deprecated: Run EXPLAIN to see a plan.
type Aggregate = plan.Aggregate

// Aggregation is [plan.Aggregation].
//
// Deprecated: Run EXPLAIN to see a plan.
type Aggregation = plan.Aggregation

// Alteration is [binder.Alteration].
//
// Deprecated: Applications have no replacement.
type Alteration = binder.Alteration

// Alternative is [plan.Alternative].
//
// Deprecated: Run EXPLAIN to see a plan.
type Alternative = plan.Alternative

// BloomBuild is [plan.BloomBuild].
//
// Deprecated: Run EXPLAIN to see a plan.
type BloomBuild = plan.BloomBuild

// BloomProbe is [plan.BloomProbe].
//
// Deprecated: Run EXPLAIN to see a plan.
type BloomProbe = plan.BloomProbe

// Bound is [plan.Bound].
//
// Deprecated: Run EXPLAIN to see a plan.
type Bound = plan.Bound

// Change is [binder.Change].
//
// Deprecated: Applications have no replacement.
type Change = binder.Change

// Checks is [binder.Checks].
//
// Deprecated: Applications have no replacement.
type Checks = binder.Checks

// ColumnSequence is [binder.ColumnSequence].
//
// Deprecated: Applications have no replacement.
type ColumnSequence = binder.ColumnSequence

// Computed is [plan.Computed].
//
// Deprecated: Run EXPLAIN to see a plan.
type Computed = plan.Computed

// Conflict is [binder.Conflict].
//
// Deprecated: Applications have no replacement.
type Conflict = binder.Conflict

// CursorKey is [binder.CursorKey].
//
// Deprecated: Applications have no replacement.
type CursorKey = binder.CursorKey

// Estimator is [plan.Estimator].
//
// Deprecated: Run EXPLAIN to see a plan.
type Estimator = plan.Estimator

// Expr is [plan.Expr].
//
// Deprecated: Run EXPLAIN to see a plan.
type Expr = plan.Expr

// Filter is [plan.Filter].
//
// Deprecated: Run EXPLAIN to see a plan.
type Filter = plan.Filter

// Final is [plan.Final].
//
// Deprecated: Run EXPLAIN to see a plan.
type Final = plan.Final

// Frame is [plan.Frame].
//
// Deprecated: Run EXPLAIN to see a plan.
type Frame = plan.Frame

// Gather is [plan.Gather].
//
// Deprecated: Run EXPLAIN to see a plan.
type Gather = plan.Gather

// IdentityChange is [binder.IdentityChange].
//
// Deprecated: Applications have no replacement.
type IdentityChange = binder.IdentityChange

// IndexExpressions is [plan.IndexExpressions].
//
// Deprecated: Applications have no replacement.
type IndexExpressions = plan.IndexExpressions

// Join is [plan.Join].
//
// Deprecated: Run EXPLAIN to see a plan.
type Join = plan.Join

// JoinKind is [plan.JoinKind].
//
// Deprecated: Run EXPLAIN to see a plan.
type JoinKind = plan.JoinKind

// JoinMethod is [plan.JoinMethod].
//
// Deprecated: Run EXPLAIN to see a plan.
type JoinMethod = plan.JoinMethod

// JoinOptions is [plan.JoinOptions].
//
// Deprecated: Use the settings join_strategy and join_filter.
type JoinOptions = plan.JoinOptions

// Key is [plan.Key].
//
// Deprecated: Run EXPLAIN to see a plan.
type Key = plan.Key

// Limit is [plan.Limit].
//
// Deprecated: Run EXPLAIN to see a plan.
type Limit = plan.Limit

// Lock is [plan.Lock].
//
// Deprecated: Applications have no replacement.
type Lock = plan.Lock

// Lookup is [plan.Lookup].
//
// Deprecated: Run EXPLAIN to see a plan.
type Lookup = plan.Lookup

// Op is [plan.Op].
//
// Deprecated: Run EXPLAIN to see a plan.
type Op = plan.Op

// OptimizerInput is [plan.OptimizerInput].
//
// Deprecated: Run EXPLAIN to see a plan.
type OptimizerInput = plan.OptimizerInput

// ParameterPredicate is [plan.ParameterPredicate].
//
// Deprecated: Run EXPLAIN to see a plan.
type ParameterPredicate = plan.ParameterPredicate

// Partial is [plan.Partial].
//
// Deprecated: Run EXPLAIN to see a plan.
type Partial = plan.Partial

// Project is [plan.Project].
//
// Deprecated: Run EXPLAIN to see a plan.
type Project = plan.Project

// ProjectSet is [plan.ProjectSet].
//
// Deprecated: Run EXPLAIN to see a plan.
type ProjectSet = plan.ProjectSet

// Query is [plan.Query].
//
// Deprecated: Run EXPLAIN to see a plan.
type Query = plan.Query

// Received is [plan.Received].
//
// Deprecated: Run EXPLAIN to see a plan.
type Received = plan.Received

// Recursive is [plan.Recursive].
//
// Deprecated: Run EXPLAIN to see a plan.
type Recursive = plan.Recursive

// Rel is [plan.Rel].
//
// Deprecated: Run EXPLAIN to see a plan.
type Rel = plan.Rel

// RequiredPrivilege is [plan.RequiredPrivilege].
//
// Deprecated: Applications have no replacement.
type RequiredPrivilege = plan.RequiredPrivilege

// RowCompletion is [binder.RowCompletion].
//
// Deprecated: Applications have no replacement.
type RowCompletion = binder.RowCompletion

// Scan is [plan.Scan].
//
// Deprecated: Run EXPLAIN to see a plan.
type Scan = plan.Scan

// Search is [plan.Search].
//
// Deprecated: Run EXPLAIN to see a plan.
type Search = plan.Search

// SequenceChange is [binder.SequenceChange].
//
// Deprecated: Applications have no replacement.
type SequenceChange = binder.SequenceChange

// Set is [plan.Set].
//
// Deprecated: Run EXPLAIN to see a plan.
type Set = plan.Set

// SetFunction is [plan.SetFunction].
//
// Deprecated: Run EXPLAIN to see a plan.
type SetFunction = plan.SetFunction

// SetKind is [plan.SetKind].
//
// Deprecated: Run EXPLAIN to see a plan.
type SetKind = plan.SetKind

// Sort is [plan.Sort].
//
// Deprecated: Run EXPLAIN to see a plan.
type Sort = plan.Sort

// Strategy is [plan.Strategy].
//
// Deprecated: Use the settings join_strategy and join_filter.
type Strategy = plan.Strategy

// SubqueryResult is [binder.SubqueryResult].
//
// Deprecated: Applications have no replacement.
type SubqueryResult = binder.SubqueryResult

// Test is [plan.Test].
//
// Deprecated: Run EXPLAIN to see a plan.
type Test = plan.Test

// TokenSearch is [plan.TokenSearch].
//
// Deprecated: Run EXPLAIN to see a plan.
type TokenSearch = plan.TokenSearch

// Unit is [plan.Unit].
//
// Deprecated: Run EXPLAIN to see a plan.
type Unit = plan.Unit

// Values is [plan.Values].
//
// Deprecated: Run EXPLAIN to see a plan.
type Values = plan.Values

// Wait is [plan.Wait].
//
// Deprecated: Applications have no replacement.
type Wait = plan.Wait

// Window is [plan.Window].
//
// Deprecated: Run EXPLAIN to see a plan.
type Window = plan.Window

// Windowed is [plan.Windowed].
//
// Deprecated: Run EXPLAIN to see a plan.
type Windowed = plan.Windowed

// WorkingTable is [plan.WorkingTable].
//
// Deprecated: Run EXPLAIN to see a plan.
type WorkingTable = plan.WorkingTable

// Choice is [ParameterPredicate].
//
// Deprecated: Applications have no replacement.
type Choice = ParameterPredicate

// Joins is [JoinOptions].
//
// Deprecated: Use the settings join_strategy and join_filter.
type Joins = JoinOptions

// Known is [OptimizerInput].
//
// Deprecated: Applications have no replacement.
type Known = OptimizerInput

// Returned is [SubqueryResult].
//
// Deprecated: Applications have no replacement.
type Returned = SubqueryResult

// Sieve is [BloomBuild].
//
// Deprecated: Applications have no replacement.
type Sieve = BloomBuild

// Sifted is [BloomProbe].
//
// Deprecated: Applications have no replacement.
type Sifted = BloomProbe

// Way is [JoinMethod].
//
// Deprecated: Applications have no replacement.
type Way = JoinMethod

// The enumerators of the types above.
//
// Deprecated: Run EXPLAIN to see a plan.
const (
	AllOf           = plan.AllOf
	And             = plan.And
	Anti            = plan.Anti
	AnyOf           = plan.AnyOf
	Assign          = plan.Assign
	Block           = plan.Block
	Broadcast       = plan.Broadcast
	BroadcastLeft   = plan.BroadcastLeft
	BroadcastRight  = plan.BroadcastRight
	Calculate       = plan.Calculate
	Call            = plan.Call
	Case            = plan.Case
	Cast            = plan.Cast
	Cheapest        = plan.Cheapest
	Coalesce        = plan.Coalesce
	Colocated       = plan.Colocated
	Column          = plan.Column
	Compare         = plan.Compare
	Constant        = plan.Constant
	Distinct        = plan.Distinct
	Equal           = plan.Equal
	Except          = plan.Except
	Exists          = plan.Exists
	Full            = plan.Full
	GatherBoth      = plan.GatherBoth
	Gathered        = plan.Gathered
	Greater         = plan.Greater
	GreaterEqual    = plan.GreaterEqual
	Greatest        = plan.Greatest
	Groups          = plan.Groups
	Inner           = plan.Inner
	Intersect       = plan.Intersect
	IsNull          = plan.IsNull
	Least           = plan.Least
	Left            = plan.Left
	Less            = plan.Less
	LessEqual       = plan.LessEqual
	Let             = plan.Let
	LookupLeft      = plan.LookupLeft
	LookupRight     = plan.LookupRight
	Negate          = plan.Negate
	NoWait          = plan.NoWait
	Not             = plan.Not
	NotEqual        = plan.NotEqual
	Now             = plan.Now
	Or              = plan.Or
	Param           = plan.Param
	Range           = plan.Range
	Repartition     = plan.Repartition
	RepartitionBoth = plan.RepartitionBoth
	RouteLeft       = plan.RouteLeft
	RouteRight      = plan.RouteRight
	Rows            = plan.Rows
	Scalar          = plan.Scalar
	Semi            = plan.Semi
	SkipLocked      = plan.SkipLocked
	Union           = plan.Union
)

// Bind calls [binder.Bind].
//
// Deprecated: Use Session.Prepare of package query.
func Bind(schema *catalog.Schema, sql string, s *pgquery.SelectStmt, params []value.Type, returned ...SubqueryResult) (*Query, error) {
	return binder.Bind(schema, sql, s, params, returned...)
}

// BindAlter calls [binder.BindAlter].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindAlter(schema *catalog.Schema, sql string, s *pgquery.AlterTableStmt) (*Alteration, error) {
	return binder.BindAlter(schema, sql, s)
}

// BindAlterDomain calls [binder.BindAlterDomain].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindAlterDomain(schema *catalog.Schema, sql string, t *catalog.Type, s *pgquery.AlterDomainStmt) error {
	return binder.BindAlterDomain(schema, sql, t, s)
}

// BindAlterSequence calls [binder.BindAlterSequence].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindAlterSequence(schema *catalog.Schema, sql string, s *pgquery.AlterSeqStmt) (*catalog.Sequence, *SequenceChange, error) {
	return binder.BindAlterSequence(schema, sql, s)
}

// BindCall calls [binder.BindCall].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCall(schema *catalog.Schema, sql string, s *pgquery.CallStmt, params []value.Type) (*Query, error) {
	return binder.BindCall(schema, sql, s, params)
}

// BindChecks calls [binder.BindChecks].
//
// Deprecated: Applications have no replacement.
func BindChecks(t *catalog.Table, list []catalog.Check) (*Checks, error) {
	return binder.BindChecks(t, list)
}

// BindCopy calls [binder.BindCopy].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCopy(schema *catalog.Schema, sql string, s *pgquery.CopyStmt) (*catalog.Table, []int, error) {
	return binder.BindCopy(schema, sql, s)
}

// BindCopyCondition calls [binder.BindCopyCondition].
//
// Deprecated: Applications have no replacement.
func BindCopyCondition(schema *catalog.Schema, sql string, t *catalog.Table, where *pgquery.Node) (*Query, error) {
	return binder.BindCopyCondition(schema, sql, t, where)
}

// BindCreateAs calls [binder.BindCreateAs].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCreateAs(schema *catalog.Schema, sql string, s *pgquery.CreateTableAsStmt, params []value.Type) (*catalog.Table, *pgquery.InsertStmt, error) {
	return binder.BindCreateAs(schema, sql, s, params)
}

// BindCreateComposite calls [binder.BindCreateComposite].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCreateComposite(schema *catalog.Schema, sql string, t *catalog.Type, s *pgquery.CompositeTypeStmt) error {
	return binder.BindCreateComposite(schema, sql, t, s)
}

// BindCreateDomain calls [binder.BindCreateDomain].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCreateDomain(schema *catalog.Schema, sql string, t *catalog.Type, s *pgquery.CreateDomainStmt) error {
	return binder.BindCreateDomain(schema, sql, t, s)
}

// BindCreateFunction calls [binder.BindCreateFunction].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCreateFunction(schema *catalog.Schema, sql string, s *pgquery.CreateFunctionStmt) (*catalog.Function, error) {
	return binder.BindCreateFunction(schema, sql, s)
}

// BindCreateSequence calls [binder.BindCreateSequence].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCreateSequence(schema *catalog.Schema, sql string, s *pgquery.CreateSeqStmt) (*SequenceChange, error) {
	return binder.BindCreateSequence(schema, sql, s)
}

// BindCreateTable calls [binder.BindCreateTable].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCreateTable(schema *catalog.Schema, sql string, s *pgquery.CreateStmt) (*catalog.Table, []ColumnSequence, error) {
	return binder.BindCreateTable(schema, sql, s)
}

// BindCreateView calls [binder.BindCreateView].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCreateView(schema *catalog.Schema, sql string, s *pgquery.ViewStmt) (*catalog.Table, error) {
	return binder.BindCreateView(schema, sql, s)
}

// BindCurrentOf calls [binder.BindCurrentOf].
//
// Deprecated: Applications have no replacement.
func BindCurrentOf(schema *catalog.Schema, sql string, n *pgquery.Node, key CursorKey, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	return binder.WithoutVerdict(binder.BindCurrentOf(context.Background(), schema, sql, n, key, params, returned...))
}

// BindDefault calls [binder.BindDefault].
//
// Deprecated: Applications have no replacement.
func BindDefault(schema *catalog.Schema, c *catalog.Column) (*Query, error) {
	return binder.BindDefault(schema, c)
}

// BindDelete calls [binder.BindDelete].
//
// Deprecated: Use Session.Prepare of package query.
func BindDelete(schema *catalog.Schema, sql string, s *pgquery.DeleteStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	return binder.BindDelete(schema, sql, s, params, returned...)
}

// BindIndex calls [binder.BindIndex].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindIndex(schema *catalog.Schema, sql string, s *pgquery.IndexStmt) (*catalog.Table, catalog.Index, error) {
	return binder.BindIndex(schema, sql, s)
}

// BindIndexExpressions calls [binder.BindIndexExpressions].
//
// Deprecated: Applications have no replacement.
func BindIndexExpressions(t *catalog.Table) (*IndexExpressions, error) {
	return binder.BindIndexExpressions(t)
}

// BindInsert calls [binder.BindInsert].
//
// Deprecated: Use Session.Prepare of package query.
func BindInsert(schema *catalog.Schema, sql string, s *pgquery.InsertStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	return binder.BindInsert(schema, sql, s, params, returned...)
}

// BindMerge calls [binder.BindMerge].
//
// Deprecated: Use Session.Prepare of package query.
func BindMerge(schema *catalog.Schema, sql string, s *pgquery.MergeStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	return binder.BindMerge(schema, sql, s, params, returned...)
}

// BindParameterTypes calls [binder.BindParameterTypes].
//
// Deprecated: Applications have no replacement.
func BindParameterTypes(sql string, names []*pgquery.Node) ([]value.Type, error) {
	return binder.BindParameterTypes(sql, names)
}

// BindRename calls [binder.BindRename].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindRename(schema *catalog.Schema, sql string, s *pgquery.RenameStmt) (old, t *catalog.Table, err error) {
	return binder.BindRename(schema, sql, s)
}

// BindRowCompletion calls [binder.BindRowCompletion].
//
// Deprecated: Applications have no replacement.
func BindRowCompletion(t *catalog.Table) (*RowCompletion, error) { return binder.BindRowCompletion(t) }

// BindSequenceOptions calls [binder.BindSequenceOptions].
//
// Deprecated: Applications have no replacement.
func BindSequenceOptions(schema *catalog.Schema, sql string, q *catalog.Sequence, options []*pgquery.Node) (*SequenceChange, error) {
	return binder.BindSequenceOptions(schema, sql, q, options)
}

// BindTrigger calls [binder.BindTrigger].
//
// Deprecated: Run the statement with Session.Run of package query.
func BindTrigger(schema *catalog.Schema, sql string, s *pgquery.CreateTrigStmt) (*catalog.Table, catalog.Trigger, error) {
	return binder.BindTrigger(schema, sql, s)
}

// BindTypesIn calls [binder.BindTypesIn].
//
// Deprecated: Applications have no replacement.
func BindTypesIn(schema *catalog.Schema, sql string, names []*pgquery.Node) ([]value.Type, error) {
	return binder.BindTypesIn(schema, sql, names)
}

// BindUpdate calls [binder.BindUpdate].
//
// Deprecated: Use Session.Prepare of package query.
func BindUpdate(schema *catalog.Schema, sql string, s *pgquery.UpdateStmt, params []value.Type, returned ...SubqueryResult) (*Change, error) {
	return binder.BindUpdate(schema, sql, s, params, returned...)
}

// BindVariableType calls [binder.BindVariableType].
//
// Deprecated: Applications have no replacement.
func BindVariableType(schema *catalog.Schema, text string) (value.Type, error) {
	return binder.BindVariableType(schema, text)
}

// CallOf calls [binder.CallOf].
//
// Deprecated: Applications have no replacement.
func CallOf(schema *catalog.Schema, f *catalog.Function) (*function.UserCall, error) {
	return binder.CallOf(schema, f)
}

// ChangingWithQuery calls [binder.ChangingWithQuery].
//
// Deprecated: Applications have no replacement.
func ChangingWithQuery(w *pgquery.WithClause, i int) *pgquery.Node {
	return binder.ChangingWithQuery(w, i)
}

// CheckColumns calls [binder.CheckColumns].
//
// Deprecated: Applications have no replacement.
func CheckColumns(t *catalog.Table, c catalog.Check) ([]int, error) { return binder.CheckColumns(t, c) }

// CheckSQLResult calls [binder.CheckSQLResult].
//
// Deprecated: Applications have no replacement.
func CheckSQLResult(f *catalog.Function, call *function.UserCall, columns []Output) error {
	return binder.CheckSQLResult(f, call, columns)
}

// Conjunction calls [plan.Conjunction].
//
// Deprecated: Applications have no replacement.
func Conjunction(list []*Expr) *Expr { return plan.Conjunction(list) }

// Conjuncts calls [plan.Conjuncts].
//
// Deprecated: Applications have no replacement.
func Conjuncts(e *Expr) []*Expr { return plan.Conjuncts(e) }

// Correlated calls [plan.Correlated].
//
// Deprecated: Applications have no replacement.
func Correlated(r Rel) bool { return plan.Correlated(r) }

// CurrentOf calls [binder.CurrentOf].
//
// Deprecated: Applications have no replacement.
func CurrentOf(n *pgquery.Node) string { return binder.CurrentOf(n) }

// DefaultsCalling returns the other functions that call f in the default of a parameter, ordered by key.
//
// Deprecated: Applications have no replacement.
func DefaultsCalling(schema *catalog.Schema, f *catalog.Function) (list []*catalog.Function) {
	for _, p := range schema.FindSQL(func(string) bool { return true }) {
		if o := p.Function; o != nil && p.Kind != catalog.BodyPart && o.Number != f.Number && !slices.Contains(list, o) && binder.Calls(schema, p, f) {
			list = append(list, o)
		}
	}
	slices.SortFunc(list, func(a, b *catalog.Function) int { return strings.Compare(a.Key(), b.Key()) })
	return list
}

// Distribute calls [plan.Distribute].
//
// Deprecated: Run EXPLAIN to see a plan and its estimates.
func Distribute(q *Query, rows func(Rel) float64) *Query { return plan.Distribute(q, rows) }

// ErrDependents calls [binder.ErrDependents].
//
// Deprecated: Applications have no replacement.
func ErrDependents(list []catalog.Referrer, what, needs string) error {
	return binder.ErrDependents(list, what, needs)
}

// Explain calls [plan.Explain].
//
// Deprecated: Run EXPLAIN to see a plan and its estimates.
func Explain(r Rel, note func(Rel) string) string { return plan.Explain(r, note) }

// HasArgumentTypes calls [binder.HasArgumentTypes].
//
// Deprecated: Applications have no replacement.
func HasArgumentTypes(schema *catalog.Schema, sql string, f *catalog.Function, types []*pgquery.Node) (bool, error) {
	return binder.HasArgumentTypes(schema, sql, f, types)
}

// HasSkipLocked calls [plan.HasSkipLocked].
//
// Deprecated: Applications have no replacement.
func HasSkipLocked(locks []Lock) bool { return plan.HasSkipLocked(locks) }

// InDateOrder calls [plan.InDateOrder].
//
// Deprecated: Applications have no replacement.
func InDateOrder(r Rel, in value.Locale) Rel { return plan.InDateOrder(r, in) }

// InTimeZone calls [plan.InTimeZone].
//
// Deprecated: Applications have no replacement.
func InTimeZone(r Rel, zone *time.Location) Rel { return plan.InTimeZone(r, zone) }

// IndexReferrers calls [binder.IndexReferrers].
//
// Deprecated: Applications have no replacement.
func IndexReferrers(schema *catalog.Schema, t *catalog.Table, x catalog.Index) []catalog.Referrer {
	return binder.IndexReferrers(schema, t, x)
}

// IsTemporary calls [binder.IsTemporary].
//
// Deprecated: Applications have no replacement.
func IsTemporary(schema *catalog.Schema, r *pgquery.RangeVar) bool {
	return binder.IsTemporary(schema, r)
}

// IsWholeResult calls [binder.IsWholeResult].
//
// Deprecated: Applications have no replacement.
func IsWholeResult(call *function.UserCall, columns []Output) bool {
	return binder.IsWholeResult(call, columns)
}

// KeepViewMeaning calls [binder.KeepMeaning] for a view. It returns nil if the view can stay.
//
// Deprecated: Applications have no replacement.
func KeepViewMeaning(schema *catalog.Schema, v, old, next *catalog.Table) (*catalog.Table, error) {
	text, err := binder.KeepMeaning(schema, binder.QueryOf(v), old, next)
	if err != nil || text == v.View.Query {
		return nil, err
	}
	return binder.WithQuery(schema, v, text), nil
}

// Line calls [plan.Line].
//
// Deprecated: Applications have no replacement.
func Line(r Rel) string { return plan.Line(r) }

// Map calls [plan.Map].
//
// Deprecated: Applications have no replacement.
func Map(r Rel, fn func(*Expr) *Expr) Rel { return plan.Map(r, fn) }

// NewEstimator calls [plan.NewEstimator].
//
// Deprecated: Run EXPLAIN to see a plan and its estimates.
func NewEstimator(k *OptimizerInput) *Estimator { return plan.NewEstimator(k) }

// NewRelationName calls [binder.NewRelationName].
//
// Deprecated: Applications have no replacement.
func NewRelationName(schema *catalog.Schema, r *pgquery.RangeVar) string {
	return binder.NewRelationName(schema, r)
}

// Optimize calls [plan.Optimize].
//
// Deprecated: Run EXPLAIN to see a plan and its estimates.
func Optimize(q *Query, k *OptimizerInput) *Query { return plan.Optimize(q, k) }

// ParameterPredicates calls [plan.ParameterPredicates].
//
// Deprecated: Applications have no replacement.
func ParameterPredicates(r Rel, k *OptimizerInput) []ParameterPredicate {
	return plan.ParameterPredicates(r, k)
}

// ParseStrategy calls [plan.ParseStrategy].
//
// Deprecated: Use the setting join_strategy.
func ParseStrategy(text string) (Strategy, bool) { return plan.ParseStrategy(text) }

// PushDown calls [plan.PushDown].
//
// Deprecated: Applications have no replacement.
func PushDown(r Rel) Rel { return plan.PushDown(r) }

// ReadsTables calls [plan.ReadsTables].
//
// Deprecated: Applications have no replacement.
func ReadsTables(r Rel) bool { return plan.ReadsTables(r) }

// ReadsWorkingTable calls [plan.ReadsWorkingTable].
//
// Deprecated: Applications have no replacement.
func ReadsWorkingTable(r Rel) bool { return plan.ReadsWorkingTable(r) }

// ReferencedColumns calls [plan.ReferencedColumns].
//
// Deprecated: Applications have no replacement.
func ReferencedColumns(r Rel) []ID { return plan.ReferencedColumns(r) }

// Relabeling calls [binder.Relabeling].
//
// Deprecated: Applications have no replacement.
func Relabeling(t *catalog.Table, enum *catalog.Type) *Alteration { return binder.Relabeling(t, enum) }

// Relation calls [binder.Relation].
//
// Deprecated: Applications have no replacement.
func Relation(schema *catalog.Schema, sql string, r *pgquery.RangeVar) (*catalog.Table, error) {
	return binder.Relation(schema, sql, r)
}

// RenameInView calls [binder.RenameIn] for a view.
//
// Deprecated: Applications have no replacement.
func RenameInView(schema *catalog.Schema, v *catalog.Table, as func(*catalog.Table) *catalog.Table) (string, error) {
	return binder.RenameIn(schema, binder.QueryOf(v), as)
}

// ReplaceWithQuery calls [binder.ReplaceWithQuery].
//
// Deprecated: Applications have no replacement.
func ReplaceWithQuery(w *pgquery.WithClause, i, n int) *pgquery.WithClause {
	return binder.ReplaceWithQuery(w, i, n)
}

// ResultPlaceholder calls [binder.ResultPlaceholder].
//
// Deprecated: Applications have no replacement.
func ResultPlaceholder(n int) *pgquery.SelectStmt { return binder.ResultPlaceholder(n) }

// SubscriptAssignment calls [binder.SubscriptAssignment].
//
// Deprecated: Applications have no replacement.
func SubscriptAssignment(target *pgquery.A_Indirection, val *pgquery.Node) *pgquery.Node {
	return binder.SubscriptAssignment(target, val)
}

// Table calls [binder.Table].
//
// Deprecated: Applications have no replacement.
func Table(schema *catalog.Schema, sql string, r *pgquery.RangeVar) (*catalog.Table, error) {
	return binder.Table(schema, sql, r)
}

// Tree calls [plan.Tree].
//
// Deprecated: Run EXPLAIN to see a plan and its estimates.
func Tree(r Rel) string { return plan.Tree(r) }

// VerifyDomain calls [binder.VerifyDomain].
//
// Deprecated: Applications have no replacement.
func VerifyDomain(schema *catalog.Schema, t *catalog.Type) error {
	return binder.VerifyDomain(schema, t)
}

// VerifyTable calls [binder.VerifyTable].
//
// Deprecated: Applications have no replacement.
func VerifyTable(schema *catalog.Schema, t *catalog.Table) error {
	return binder.VerifyTable(schema, t)
}

// ViewCalls reports whether the query of a view calls a function.
//
// Deprecated: Applications have no replacement.
func ViewCalls(schema *catalog.Schema, v *catalog.Table, f *catalog.Function) bool {
	return binder.Calls(schema, catalog.StoredSQL{Part: catalog.Part{Kind: catalog.ViewPart, Name: v.Name}, Text: v.View.Query, Table: v}, f)
}

// ViewNeedsKey calls [binder.NeedsConstraint] for a view and a primary key.
//
// Deprecated: Applications have no replacement.
func ViewNeedsKey(schema *catalog.Schema, v, t *catalog.Table) bool {
	return binder.NeedsConstraint(schema, binder.QueryOf(v), t, t.KeyName())
}

// ViewReads calls [binder.Reads] for a view.
//
// Deprecated: Applications have no replacement.
func ViewReads(schema *catalog.Schema, v *catalog.Table) []RequiredPrivilege {
	return binder.Reads(schema, binder.QueryOf(v))
}

// Volatile calls [plan.Volatile].
//
// Deprecated: Applications have no replacement.
func Volatile(r Rel) bool { return plan.Volatile(r) }

// BindCreate is BindCreateTable without the sequences of the table's columns.
//
// Deprecated: Run the statement with Session.Run of package query.
func BindCreate(schema *catalog.Schema, sql string, s *pgquery.CreateStmt) (*catalog.Table, error) {
	t, _, err := BindCreateTable(schema, sql, s)
	return t, err
}

// Choices is ParameterPredicates.
//
// Deprecated: Applications have no replacement.
func Choices(r Rel, k *OptimizerInput) []ParameterPredicate { return ParameterPredicates(r, k) }

// Stand is ResultPlaceholder.
//
// Deprecated: Applications have no replacement.
func Stand(n int) *pgquery.SelectStmt { return ResultPlaceholder(n) }

// Types is BindParameterTypes.
//
// Deprecated: Applications have no replacement.
func Types(sql string, names []*pgquery.Node) ([]value.Type, error) {
	return BindParameterTypes(sql, names)
}

// Skips is HasSkipLocked.
//
// Deprecated: Applications have no replacement.
func Skips(locks []Lock) bool { return HasSkipLocked(locks) }

// Reads is ReadsTables.
//
// Deprecated: Applications have no replacement.
func Reads(r Rel) bool { return ReadsTables(r) }

// Push is PushDown.
//
// Deprecated: Applications have no replacement.
func Push(r Rel) Rel { return PushDown(r) }

// Named is ReferencedColumns.
//
// Deprecated: Applications have no replacement.
func Named(r Rel) []ID { return ReferencedColumns(r) }
