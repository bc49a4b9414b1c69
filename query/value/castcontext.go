package value

import "github.com/phantomdb/phantomdb/query/internal/base/typeinfo"

// CastsImplicitly reports whether one kind is implicitly converted to another.
func (k Kind) CastsImplicitly(to Kind) bool {
	return k == to || k.Widens(to) || (k.Day() && to.Day() && k < to) || (k == Time && to == Interval) ||
		(k.isString() && to.isString()) || castBetween(k, to).context == implicit
}

// CastsOnAssignment reports whether a value of one kind can be assigned to a column of another.
func (k Kind) CastsOnAssignment(to Kind) bool {
	return k == to || to.castsThroughText() || (k.Number() && to.Number()) || (k.Day() && to.Day()) ||
		((k == Time || to == Time) && Castable(k, to)) || castBetween(k, to).context >= assignment
}

// isString reports whether the kind is Text or Char.
func (k Kind) isString() bool { return k == Text || k == Char }

// castsThroughText reports whether all kinds have casts from and to this one, by their text format.
func (k Kind) castsThroughText() bool { return k.Info().Category == typeinfo.String }
