package plexec

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Statement is a parsed statement of a procedure. Its parameters are the values of the numbered variables, if it has a $, and then those of
// its references. It is immutable, and sessions share it.
type Statement struct {
	Text string
	Node *pgquery.Node // with marked variables; nil: the host parses the query string
	// Variant distinguishes the trees that one query string can have.
	Variant string
	// RowLimit is how many rows of a query the procedure reads at most, 0 for all.
	RowLimit int
	// IsUtility is true for a statement without a plan, such as DDL. Writes is true for all but queries that change no rows.
	IsUtility, Writes bool
	// IsExpression is true for a SELECT of one expression without a subquery.
	IsExpression bool
	// IsDynamic is true for a statement of EXECUTE, whose plan is not worth keeping.
	IsDynamic bool
	// HasScope is true if the host must bind it in binder.ScopeOfBody.
	HasScope bool

	// references are the variables and fields that it names.
	references []plpgsql.Target
	// isRowVariable is set if the statement selects nothing but a record variable, and isRowConstructor if nothing but ROW(...).
	isRowVariable, isRowConstructor bool
	// locks is set if it has a locking clause, in a function that is not volatile.
	locks bool
	// The tree is right for frames with these assumptions and transitions.
	assumptions []assumption
	transitions [2]string
}

// hasVariables reports whether names in the statement can be variables. As in PostgreSQL, it must have a plan, or contain a statement that has.
func (q *Statement) hasVariables() bool { return syntax.HasPlan(syntax.Innermost(q.Node)) }

// An assumption is a property of a variable by which a name was resolved. It can differ between calls of a polymorphic function, between
// the tables of a trigger, and between the values of a record.
type assumption struct {
	variable *plpgsql.Variable
	isRow    bool
	fields   []string // nil unless a star has listed them
}

func (q *Statement) assume(a assumption) {
	if a.fields != nil || !slices.ContainsFunc(q.assumptions, func(b assumption) bool { return a.variable == b.variable }) {
		q.assumptions = append(q.assumptions, a)
	}
}

// suits reports whether the frame would parse a statement to the same tree.
func (f *frame) suits(q *Statement) bool {
	for i := range q.assumptions {
		a := &q.assumptions[i]
		if v := &f.variables[a.variable.Index]; v.isRow != a.isRow || a.fields != nil && (v.row == nil || !slices.Equal(v.row.names, a.fields)) {
			return false
		}
	}
	return q.transitions == f.transitions
}

// A sqlForm is a way in which a procedure changes the tree of a statement.
type sqlForm byte

const (
	asWritten          sqlForm = iota
	asRow                      // select ROW(a, b) becomes select a, b
	asSubscriptedValue         // select a[i], v becomes the value of a after a[i] := v
	asFirstRow                 // a query ends after one row
	asFirstTwoRows
	asCursor // as written, and its rows are computed on demand
	asResult // as written, and its rows are those of the function
	asStored // the names were resolved when a definition was stored
)

// maxVariants bounds the trees that a body keeps for one statement.
const maxVariants = 8

// statement returns a statement of the procedure, which it parses unless an earlier call has. An Expr must always have the same form.
func (f *frame) statement(e *plpgsql.Expr, form sqlForm) (*Statement, error) {
	stored, _ := f.function.parsed.Load(e)
	variants, _ := stored.([]*Statement)
	if i := slices.IndexFunc(variants, f.suits); i >= 0 {
		return variants[i], nil
	}
	q, err := f.parse(e, form)
	if err == nil {
		f.function.parsed.Store(e, append([]*Statement{q}, variants[:min(len(variants), maxVariants-1)]...))
	}
	return q, err
}

// parseText parses a query string. Its Node is nil if that is empty.
func (f *frame) parseText(sql string) (*Statement, error) {
	n, err := syntax.ParseEmbedded(f.cache.runner, sql)
	if err != nil {
		return nil, WithContext(err, sql)
	}
	return &Statement{
		Text: sql, Node: n, IsUtility: !syntax.IsQueryOrDML(n), Writes: !syntax.OnlySelects(n), transitions: f.transitions,
		locks: f.readOnly && n != nil && contains[*pgquery.LockingClause](n),
	}, nil
}

// parse parses a statement of the procedure, and marks its variables.
func (f *frame) parse(e *plpgsql.Expr, form sqlForm) (*Statement, error) {
	q, err := f.parseText(e.SQL)
	if err != nil || !q.hasVariables() {
		return q, err
	}
	if name := binder.CurrentOf(q.Node); name != "" {
		if v, _ := e.Scope.Lookup([]string{name}, f.hasFields); v != nil { // the binder would look for a cursor of the session
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "WHERE CURRENT OF a cursor variable is not supported").
				With("", "Identify the row by its primary key.")
		}
	}
	f.parsing = q
	defer func() { f.parsing = nil }()
	if !q.IsUtility {
		q.applyForm(form)
	}
	if err := f.expandStars(e.Scope, q.Node); err != nil {
		return nil, err
	}
	variant, first := []byte{byte(form), byte(f.function.Conflict)}, f.numberedIn(q)
	parse.MarkVariables(q.Node, f.function.Conflict, func(names []string) int {
		v, fields := e.Scope.Lookup(names, f.hasFields)
		if v == nil || len(fields) > 1 {
			return 0
		}
		number := q.parameterFor(plpgsql.Target{Variable: v, Field: strings.Join(fields, "")}, first)
		variant = strconv.AppendInt(fmt.Appendf(variant, "%q", names), int64(number), 10)
		return number
	})
	if form == asStored {
		binder.MarkStored(q.Node)
	}
	sole := binder.SoleExpression(q.Node)
	q.isRowVariable = form == asRow && !q.isRowConstructor && len(q.references) == 1 && sole.GetColumnRef() != nil && f.isWholeRow(q.references[0])
	q.IsExpression = !q.IsUtility && sole != nil && !contains[*pgquery.SubLink](sole)
	q.references = append(q.references, f.addTransitionTables(q.Node, first+len(q.references))...)
	q.Variant = string(variant) + strings.Join(f.transitions[:], "\x00") + f.function.scope
	q.HasScope = f.function.scope != ""
	return q, nil
}

// parameterFor returns the number of the parameter for a variable or a field. first is the result of numberedIn. All references to one variable
// share their parameter, so that an expression equals its repetition in GROUP BY.
func (q *Statement) parameterFor(t plpgsql.Target, first int) int {
	if t.Field == "" && t.Variable.Index < first {
		return t.Variable.Index + 1
	}
	if !slices.Contains(q.references, t) {
		q.references = append(q.references, t)
	}
	return first + slices.Index(q.references, t) + 1
}

// contains reports whether a tree has a node of a type.
func contains[T any](n *pgquery.Node) (found bool) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		_, ok := n.(T)
		found = found || ok
		return !found
	})
	return found
}

// applyForm changes the statement's tree.
func (q *Statement) applyForm(form sqlForm) {
	s := q.Node.GetSelectStmt()
	switch {
	case form == asFirstRow && s != nil:
		q.RowLimit = 1
	case form == asFirstTwoRows && s != nil:
		q.RowLimit = 2
	case form == asRow && binder.SoleExpression(q.Node).GetRowExpr() != nil:
		fields := binder.SoleExpression(q.Node).GetRowExpr().Args
		s.TargetList, q.isRowConstructor = nil, true
		for i, n := range fields {
			s.TargetList = append(s.TargetList, pgquery.MakeResTargetNodeWithNameAndVal("f"+strconv.Itoa(i+1), n, -1))
		}
	case form == asSubscriptedValue && len(s.GetTargetList()) == 2 && s.TargetList[0].GetResTarget().Val.GetAIndirection() != nil:
		target, val := s.TargetList[0].GetResTarget(), s.TargetList[1].GetResTarget().Val
		target.Val, s.TargetList = binder.SubscriptAssignment(target.Val.GetAIndirection(), val), s.TargetList[:1]
	}
}

// expandStars replaces r.* by the fields of the record variable r, in the lists in which SQL expands a star. Elsewhere it
// means r.
func (f *frame) expandStars(scope *plpgsql.Scope, n *pgquery.Node) (err error) {
	variableOf := func(star *pgquery.ColumnRef) *plpgsql.Variable { return f.variableOfStar(scope, n, star) }
	expand := func(list *[]*pgquery.Node) {
		for i := 0; i < len(*list) && err == nil; i++ {
			target := (*list)[i].GetResTarget()
			var fields []*pgquery.Node
			star := cmp.Or(target.GetVal(), (*list)[i]).GetColumnRef()
			if fields, err = f.fieldsOfStar(variableOf(star), star); fields == nil {
				continue
			}
			for j := 0; target != nil && j < len(fields); j++ {
				fields[j] = pgquery.MakeResTargetNodeWithVal(fields[j], target.Location)
			}
			*list = slices.Replace(*list, i, i+1, fields...)
		}
	}
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.SelectStmt:
			expand(&n.TargetList)
			for _, row := range n.ValuesLists {
				expand(&row.GetList().Items)
			}
		case *pgquery.RowExpr:
			expand(&n.Args)
		case *pgquery.ColumnRef:
			if variableOf(n) != nil {
				n.Fields = n.Fields[:len(n.Fields)-1]
			}
		}
		return true
	})
	return err
}

// variableOfStar returns the record variable r if a reference in a statement is r.* or label.r.*, and otherwise nil. Where columns
// take precedence over variables, so does an item of FROM that is named r.
func (f *frame) variableOfStar(scope *plpgsql.Scope, statement *pgquery.Node, star *pgquery.ColumnRef) *plpgsql.Variable {
	last := len(star.GetFields()) - 1
	if last < 1 || star.Fields[last].GetAStar() == nil {
		return nil
	}
	names := make([]string, last)
	for i := range names {
		names[i] = star.Fields[i].GetString_().GetSval()
	}
	v, fields := scope.Lookup(names, f.hasFields)
	if v == nil || len(fields) > 0 || !f.hasFields(v) || last == 1 && f.function.Conflict == parse.UseColumn && hasFromItem(statement, names[0]) {
		return nil
	}
	return v
}

// hasFromItem reports whether a statement reads a table or a subquery under a name.
func hasFromItem(statement *pgquery.Node, name string) (found bool) {
	inserted := statement.GetInsertStmt().GetRelation()
	parse.Walk(statement.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.RangeVar:
			found = found || n != inserted && n.Alias == nil && n.Relname == name
		case *pgquery.Alias:
			found = found || n.Aliasname == name
		}
		return !found
	})
	return found
}

// fieldsOfStar returns references to all fields of the record variable that a star means, nil if v is nil.
func (f *frame) fieldsOfStar(v *plpgsql.Variable, star *pgquery.ColumnRef) (fields []*pgquery.Node, err error) {
	if v == nil {
		return nil, nil
	}
	r, err := f.assignedRow(v)
	if err != nil {
		return nil, err
	}
	f.parsing.assume(assumption{variable: v, isRow: true, fields: r.names})
	for i := range r.names {
		names := slices.Clone(star.Fields)
		names[len(names)-1] = pgquery.MakeStrNode(r.names[i])
		fields = append(fields, pgquery.MakeColumnRefNode(names, star.Location))
	}
	return fields, nil
}

// numberedIn returns how many parameters of a statement are those of the function.
func (f *frame) numberedIn(q *Statement) int {
	if strings.Contains(q.Text, "$") {
		return f.numbered
	}
	return 0
}
