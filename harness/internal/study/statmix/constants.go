package statmix

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A term is an operator or a call in a statement.
type term struct {
	node  *pgquery.Node
	scope *scope
}

// An atom is a name, a constant or a parameter of an expression.
type atom struct {
	name, constant string
	parameter      int
}

// atomsOf returns an expression in prefix order, without the casts and qualifiers in which a statement and the catalog differ.
// IN and = ANY have the same atoms.
func atomsOf(n *pgquery.Node) (all []atom) {
	parse.Walk(n.ProtoReflect(), func(node any) bool {
		switch x := node.(type) {
		case *pgquery.TypeName:
		case *pgquery.ParamRef:
			all = append(all, atom{parameter: int(x.Number)})
		case *pgquery.A_Const:
			sql, _ := parse.Expression(&pgquery.Node{Node: &pgquery.Node_AConst{AConst: x}})
			all = append(all, atom{constant: sql})
		case *pgquery.ColumnRef:
			_, name := parse.QualifiedName(x.Fields)
			all = append(all, atom{name: name})
		case *pgquery.String:
			if x.Sval != "pg_catalog" {
				all = append(all, atom{name: strings.Replace(x.Sval, "extract", "date_part", 1)})
			}
		default:
			return true
		}
		return false
	})
	return all
}

// unify returns the constants with which an expression equals a known one, or none.
func unify(expression, known []atom) map[int]string {
	values := map[int]string{}
	isEqual := slices.EqualFunc(expression, known, func(a, b atom) bool {
		if a.parameter > 0 {
			values[a.parameter] = b.constant
			return b.constant != ""
		}
		return a == b
	})
	if !isEqual {
		return nil
	}
	return values
}

func conjuncts(n *pgquery.Node) (all []*pgquery.Node) {
	if n == nil {
		return nil
	}
	if n.GetBoolExpr().GetBoolop() != pgquery.BoolExprType_AND_EXPR {
		return []*pgquery.Node{n}
	}
	for _, arg := range n.GetBoolExpr().Args {
		all = append(all, conjuncts(arg)...)
	}
	return all
}

// indexedExpressions returns the expression keys and the predicates of a table's indexes.
func indexedExpressions(t *diagnosis.Table) (all [][]atom) {
	for _, x := range t.Indexes {
		trees, err := parse.Parse(x.Definition)
		if err != nil || len(trees) != 1 {
			continue
		}
		index := trees[0].Stmt.GetIndexStmt()
		for _, key := range index.GetIndexParams() {
			if n := key.GetIndexElem().GetExpr(); n != nil {
				all = append(all, atomsOf(n))
			}
		}
		for _, n := range conjuncts(index.GetWhereClause()) {
			atoms := atomsOf(n)
			if len(atoms) == 1 && n.GetNullTest() == nil { // NOT done serves done = $1
				isTrue := n.GetBoolExpr() == nil && n.GetBooleanTest().GetBooltesttype() != pgquery.BoolTestType_IS_FALSE
				atoms = []atom{{name: "="}, atoms[0], {constant: strconv.FormatBool(isTrue)}}
			}
			all = append(all, atoms)
		}
	}
	return all
}

// table returns that of the term's first column, or nil.
func (t term) table() (table *diagnosis.Table) {
	parse.Walk(t.node.ProtoReflect(), func(node any) bool {
		if x, ok := node.(*pgquery.ColumnRef); ok && table == nil && t.scope.resolve(x).ref != nil {
			table = t.scope.resolve(x).ref.table
		}
		return table == nil
	})
	return table
}

// knownConstants returns the values of parameters that the statement or an index reveals. The view keeps a constant of GROUP BY or
// ORDER BY whose expression is also in the select list.
func (b *builder) knownConstants(a *analysis) map[int]string {
	known := map[int]string{}
	for _, t := range a.terms {
		atoms := atomsOf(t.node)
		matches := func(candidates [][]atom) (found []map[int]string) {
			for _, candidate := range candidates {
				values := unify(atoms, candidate)
				if len(values) > 0 && !slices.ContainsFunc(found, func(other map[int]string) bool { return maps.Equal(values, other) }) {
					found = append(found, values)
				}
			}
			return found
		}
		found := matches(a.repeated)
		if len(found) == 0 && !a.ignoresIndexes {
			found = matches(b.indexed[t.table()])
		}
		if len(found) > 0 && !slices.ContainsFunc(atoms, func(x atom) bool { return known[x.parameter] != "" }) { // the outermost match counts
			maps.Copy(known, found[a.alternative%len(found)])
		}
	}
	return known
}

// jsonKeys returns keys that exist for the parameters that name one. A key is a guess unless the documents have no other.
func (b *builder) jsonKeys(ctx context.Context, a *analysis) map[int]string {
	values := map[int]string{}
	for _, t := range a.terms {
		x := t.node.GetAExpr()
		if x == nil || parameterOf(x.Rexpr) == 0 {
			continue
		}
		_, operator := parse.QualifiedName(x.Name)
		document := t.scope.key(x.Lexpr)
		if document.ref == nil || !slices.Contains([]string{"->", "->>", "?", "#>", "#>>"}, operator) {
			continue
		}
		keys, _ := b.query(ctx, fmt.Sprintf(`select k from (select to_jsonb(%s) d from %s where jsonb_typeof(to_jsonb(%[1]s)) = 'object' and %[1]s::text <> '{}' limit 1000) s,
			jsonb_object_keys(d) k group by k order by count(distinct d -> k) desc, k`, document.sql, document.ref.table.SQL)) // the operator may be of another type
		if len(keys) == 0 {
			continue
		}
		key := keys[a.alternative%len(keys)][0]
		if operator[0] == '#' {
			key = `{"` + elementEscapes.Replace(key) + `"}`
		}
		key = literal(key)
		if len(keys) > 1 || operator[0] == '#' {
			key = workload.Guess + key
		}
		values[parameterOf(x.Rexpr)] = key
	}
	return values
}
