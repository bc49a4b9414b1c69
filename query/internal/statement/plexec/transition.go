package plexec

import (
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A transition table is an array of rows in a variable. A statement that names it gets a WITH query of that name, which unnests the
// array. So inner WITH queries hide it, and it hides tables, as in PostgreSQL.

// TransitionRows collects the old and the new rows that a statement changes in a table.
type TransitionRows struct {
	rows    [2]value.ArrayBuilder
	arrays  [2]value.Value // null until a trigger reads them
	scratch record
}

// Add adds the versions of a row. Those that are nil are left out.
func (r *TransitionRows) Add(t *catalog.Table, before, after []value.Value) error {
	if r.scratch.cells == nil {
		r.scratch = nullRowOf(t, value.Type{})
	}
	for i, row := range [2][]value.Value{before, after} {
		if row == nil {
			continue
		}
		r.scratch.setRow(t, row)
		v, err := r.scratch.packedValue()
		if err == nil {
			err = r.rows[i].Add(v)
		}
		if sqlstate.Of(err) == sqlstate.ProgramLimit {
			return sqlstate.New(sqlstate.ProgramLimit, "the transition table of %q is too large: %s", t.Name, sqlstate.MessageOf(err)).With("", "Change the rows in several statements.")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// SetTransitionRows gives the next runs their transition tables. No rows may be added to them afterwards.
func (r *Trigger) SetTransitionRows(rows *TransitionRows) {
	for i := range rows.arrays {
		if rows.arrays[i].IsNull() {
			rows.arrays[i] = rows.rows[i].Array()
		}
		r.initial[firstTransitionVariable+i].Value = rows.arrays[i]
	}
}

// addTransitionTables defines the transition tables that a statement names. It returns the variables for the new parameters, which
// follow the given number of others.
func (f *frame) addTransitionTables(n *pgquery.Node, params int) (added []plpgsql.Target) {
	n = syntax.Innermost(n)
	with := syntax.WithClause(n)
	for i, name := range f.transitions {
		defines := func(n *pgquery.Node) bool { return n.GetCommonTableExpr().Ctename == name }
		if name == "" || with == nil || !syntax.RefersTo(n, name) || slices.ContainsFunc((*with).GetCtes(), defines) {
			continue
		}
		added = append(added, plpgsql.Target{Variable: f.function.Variables[firstTransitionVariable+i]})
		query, _ := syntax.ParseOne("select * from pg_catalog.unnest($" + strconv.Itoa(params+len(added)) + ")") // the syntax is valid
		if *with == nil {
			*with = &pgquery.WithClause{Location: -1}
		}
		cte := &pgquery.Node_CommonTableExpr{CommonTableExpr: &pgquery.CommonTableExpr{Ctename: name, Ctequery: query, Location: -1}}
		(*with).Ctes = slices.Insert((*with).Ctes, 0, &pgquery.Node{Node: cte})
	}
	return added
}
