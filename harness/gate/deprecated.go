package gate

import "time"

// Again is NeedsConfirmation.
//
// Deprecated: Use NeedsConfirmation.
func (r *Row) Again() bool { return r.NeedsConfirmation() }

// Notices is DetectableEffect.
//
// Deprecated: Use DetectableEffect.
func (r *Row) Notices() string { return r.DetectableEffect() }

// Enough is MustStop.
//
// Deprecated: Use MustStop.
func (p Plan) Enough(pairs int, left, reserve, pair time.Duration) bool {
	return p.MustStop(pairs, left, reserve, pair)
}
