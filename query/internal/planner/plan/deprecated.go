package plan

import "github.com/phantomdb/phantomdb/query/value"

// Names is ReferencedColumns.
//
// Deprecated: Use ReferencedColumns.
func (e *Expr) Names(visit func(ID)) { e.ReferencedColumns(visit) }

// Weighed is Alternatives.
//
// Deprecated: Use Alternatives.
func (r *Join) Weighed() []Alternative { return r.Alternatives() }

// Together is Inline.
//
// Deprecated: Use Inline.
func (r *Gather) Together() Rel { return r.Inline() }

// Away is OffsetKey.
//
// Deprecated: Use OffsetKey.
func (f *Frame) Away(b *Bound, desc bool, key, offset value.Value) (value.Value, error) {
	return f.OffsetKey(b, desc, key, offset)
}

// Volatile reports whether the expression or one of its subqueries calls a volatile function.
//
// Deprecated: The planner uses IsVolatile.
func (e *Expr) Volatile() bool { return IsVolatile(e) }
