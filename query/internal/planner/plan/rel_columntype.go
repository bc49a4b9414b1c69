package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// ColumnType returns the type of an operator's column, or the zero Type if it finds none.
func ColumnType(r Rel, id ID) value.Type {
	switch r := r.(type) {
	case *Scan:
		if i := slices.Index(r.Columns, id); i >= 0 {
			return r.Table.Columns[i].Type
		}
	case *Project:
		for i := range r.Columns {
			if r.Columns[i].ID == id {
				return r.Columns[i].Expr.Type
			}
		}
	case *Aggregate:
		for i := range r.Aggs {
			if a := &r.Aggs[i]; a.ID == id {
				return a.Type()
			}
		}
		return ColumnType(r.Input, id)
	case *Expand:
		return r.columnType(id)
	case *Window:
		for i := range r.Funcs {
			if f := &r.Funcs[i]; f.ID == id {
				return f.Type
			}
		}
		return ColumnType(r.Input, id)
	case *ProjectSet:
		for i := range r.Runs {
			if r.Runs[i].ID == id {
				return r.Runs[i].Type
			}
		}
		if id == r.Number {
			return value.Type{Kind: value.Int8}
		}
		return ColumnType(r.Input, id)
	case *Set:
		if i := slices.Index(r.Columns, id); i >= 0 {
			return ColumnType(r.Left, r.Left.Outputs()[i])
		}
	case *Merge:
		return ColumnType(&r.Set, id)
	case *Chunk:
		if i := slices.Index(r.Columns, id); i >= 0 {
			return r.Types[i]
		}
	case *Recursive:
		if i := slices.Index(r.Columns, id); i >= 0 {
			return ColumnType(r.First, r.First.Outputs()[i])
		}
	case *WorkingTable:
		if i := slices.Index(r.Columns, id); i >= 0 {
			return r.Types[i]
		}
	case *Shared:
		if i := slices.Index(r.Columns, id); i >= 0 {
			return r.Types[i]
		}
	case *SystemScan:
		if i := slices.Index(r.Columns, id); i >= 0 {
			return r.Types[i]
		}
	case *Values:
		switch i := slices.Index(r.Columns, id); {
		case i >= 0 && len(r.Rows) > 0:
			return r.Rows[0][i].Type
		case i >= 0 && r.Types != nil:
			return r.Types[i]
		}
	default:
		for _, in := range r.Inputs() {
			if t := ColumnType(in, id); t.Kind != value.Null {
				return t
			}
		}
	}
	return value.Type{}
}
