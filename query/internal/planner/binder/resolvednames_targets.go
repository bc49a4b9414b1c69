package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
)

// addTarget records that the statement changes the relation t, which r names.
func (n *resolvedNames) addTarget(r *pgquery.RangeVar, t *catalog.Table) {
	if n != nil {
		n.tables[r], n.targets[r] = t, 0
	}
}

// isTarget reports whether addTarget has recorded r.
func (n *resolvedNames) isTarget(r *pgquery.RangeVar) bool {
	if n == nil {
		return false
	}
	_, ok := n.targets[r]
	return ok
}

// addTargetRow records that a source is a row of the target r.
func (n *resolvedNames) addTargetRow(r *pgquery.RangeVar, src *source) {
	if n != nil {
		n.sources[src] = r
	}
}

// addExcludedRow is addTargetRow for the row excluded of ON CONFLICT.
func (n *resolvedNames) addExcludedRow(r *pgquery.RangeVar, src *source) {
	if n != nil {
		n.addTable(&pgquery.RangeVar{Alias: &pgquery.Alias{Aliasname: src.name}}, n.tables[r], src)
	}
}

// addInserted records to how many columns of the target r an INSERT gives values.
func (n *resolvedNames) addInserted(r *pgquery.RangeVar, columns int) {
	if n != nil {
		n.targets[r] = columns
	}
}

// qualifyTargetColumns rewrites the lists of columns of a part of a statement, if that is a change. An INSERT without a list gets one.
func (n *resolvedNames) qualifyTargetColumns(m any, renamed func(*catalog.Table) *catalog.Table) {
	switch s := m.(type) {
	case *pgquery.UpdateStmt:
		t := n.tables[s.Relation]
		renameTargets(s.TargetList, t, renamed(t))
	case *pgquery.InsertStmt:
		t := n.tables[s.Relation]
		s.Cols = withColumnList(s.Cols, t, n.targets[s.Relation])
		renameTargets(slices.Concat(s.Cols, s.OnConflictClause.GetTargetList()), t, renamed(t))
		if infer := s.OnConflictClause.GetInfer(); infer != nil {
			renameConflictTarget(infer, t, renamed(t))
		}
	case *pgquery.MergeStmt:
		t := n.tables[s.Relation]
		for _, clause := range s.MergeWhenClauses {
			when := clause.GetMergeWhenClause()
			when.TargetList = withColumnList(when.TargetList, t, len(when.Values))
			renameTargets(when.TargetList, t, renamed(t))
		}
	}
}

// withColumnList returns list, or if that is empty the first columns of t.
func withColumnList(list []*pgquery.Node, t *catalog.Table, columns int) []*pgquery.Node {
	if len(list) == 0 {
		for _, name := range visibleColumnNames(t.Columns)[:columns] {
			list = append(list, pgquery.MakeResTargetNodeWithName(name, -1))
		}
	}
	return list
}

func renameTargets(list []*pgquery.Node, old, t *catalog.Table) {
	for _, n := range list {
		renameColumn(&n.GetResTarget().Name, old, t)
	}
}

func renameColumn(name *string, old, t *catalog.Table) {
	if i := old.Column(*name); *name != "" && i >= 0 {
		*name = t.Columns[i].Name
	}
}

// renameConflictTarget gives the columns and the constraint of ON CONFLICT the names that they have in t.
func renameConflictTarget(infer *pgquery.InferClause, old, t *catalog.Table) {
	if i := slices.IndexFunc(old.Indexes, func(x catalog.Index) bool { return x.Name == infer.Conname }); i >= 0 {
		infer.Conname = t.Indexes[i].Name
	} else if infer.Conname != "" {
		infer.Conname = t.KeyName()
	}
	parse.Walk(infer.ProtoReflect(), func(n any) bool {
		if e, ok := n.(*pgquery.IndexElem); ok {
			renameColumn(&e.Name, old, t)
		}
		if r, ok := n.(*pgquery.ColumnRef); ok && r.Fields[len(r.Fields)-1].GetString_() != nil {
			r.Fields = r.Fields[len(r.Fields)-1:]
			renameColumn(&r.Fields[0].GetString_().Sval, old, t)
		}
		return true
	})
}
