package runner

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Format returns the cluster's format, as far as this node knows. Newer formats must neither be stored
// nor sent to other nodes.
func (r *Runner) Format() uint64 { return max(r.Node.Format(), meta.FirstFormat) }

// SupportsDatabases reports whether the cluster's format allows more than one database. It waits until the node knows
// the format, and returns false if ctx ends first.
func (r *Runner) SupportsDatabases(ctx context.Context) bool {
	s, _ := r.Node.View()
	if s.Format == 0 { // the node has no view of its cluster yet
		var err error
		if s, err = r.Node.Await(ctx, func(s *meta.State) bool { return s.Format != 0 }); err != nil {
			return false // the caller's next step fails by the same ctx
		}
	}
	return s.Format >= meta.FormatDatabases
}

// SupportsFormat reports whether all nodes of the cluster support a format.
func (r *Runner) SupportsFormat(format uint64) bool { return r.Node.Format() >= format }

// legacyMaxScale is the most decimal places of a numeric that is stored or sent before meta.FormatWideValues.
const legacyMaxScale = 38

// NeedsNewFormat reports whether nodes whose format is 1 cannot read a value.
func NeedsNewFormat(v value.Value) bool { return v.Kind() >= value.UUID || exceedsLegacyRange(v) }

// exceedsLegacyRange reports whether v is a numeric, date or timestamp that format 1 does not have.
func exceedsLegacyRange(v value.Value) bool {
	return exceedsLegacyScale(v) || v.ExtendedYear() || v.Infinite()
}

// exceedsLegacyScale reports whether v is a numeric that is wide or has more than legacyMaxScale decimal places.
func exceedsLegacyScale(v value.Value) bool {
	return v.Kind() == value.Numeric && v.InlineDecimal().Scale() > legacyMaxScale
}

// ErrBeforeUpgrade returns the error for a feature that nodes of older releases do not know. subject is the subject and verb of the
// message, such as "sequences are".
func ErrBeforeUpgrade(subject, detail string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s not supported before the cluster's upgrade is finished", subject).
		With(detail, finishUpgradeHint)
}

const finishUpgradeHint = "When all nodes run the new version, finish the upgrade with phantom upgrade --raise."

// ToStoredForm converts rows to the cluster's format. In a legacy format it rounds numerics to 38 digits and
// legacyMaxScale decimal places, or returns an error if that is impossible or would lose most of their digits. It
// refuses years outside 1 to 9999 and infinity.
func (r *Runner) ToStoredForm(rows [][]value.Value) ([][]value.Value, error) {
	if r.SupportsFormat(meta.FormatWideValues) || !slices.ContainsFunc(rows, func(r []value.Value) bool { return slices.ContainsFunc(r, exceedsLegacyRange) }) {
		return rows, nil
	}
	next := make([][]value.Value, len(rows))
	for i, r := range rows {
		next[i] = slices.Clone(r)
		for j, v := range r {
			if v.ExtendedYear() || v.Infinite() {
				return nil, ErrBeforeUpgrade("years outside 1 to 9999 and infinity are", "Nodes of the old version cannot read them.")
			}
			if exceedsLegacyScale(v) {
				d, err := v.RoundToDecimal(legacyMaxScale)
				if err != nil {
					return nil, sqlstate.New(sqlstate.NumericOutOfRange, "numeric %.50s is out of range before the cluster's upgrade is finished", v).
						With("Nodes of the old version can read only finite numbers of up to 38 digits.", finishUpgradeHint)
				}
				next[i][j] = value.NewDecimal(d)
			}
		}
	}
	return next, nil
}
