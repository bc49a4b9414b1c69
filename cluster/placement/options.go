package placement

import (
	"cmp"
	"fmt"
	"math"
	"time"
)

// Options configures a plan. A zero field selects its default.
type Options struct {
	// Count is the tolerance for the number of replicas and leaders of a node, relative to its
	// share. Balancing begins beyond it. One replica more or less is always tolerated. Default:
	// 0.05.
	Count float64
	// Load is the same tolerance for operations, CPU and bytes. Default: 0.1.
	Load float64
	// Settle is how far balancing continues, relative to Count and Load. It is less than 1, so that
	// small changes of load do not start it again. Default: 0.5.
	Settle float64
	// PerNode bounds the replicas that are copied to a node at once, and those copied from it. Four
	// times as many transfers of leadership are allowed. Default: 4.
	PerNode int
	// MaxMoves bounds the moves of a plan. Default: no bound.
	MaxMoves int
	// OnlyReplicas is for loads that are too recent to act on. The plan then repairs and balances the number of
	// replicas, and uses the loads only to choose its moves, so that it does not undo a plan that has balanced them. For
	// State.NewTables it also balances the number of leaders.
	OnlyReplicas bool
	// Window is the time constant of the averages in Load.Ops. It determines how much they vary by chance. Default: they are exact.
	Window time.Duration
	// MinOps is the difference between two nodes, in operations per second, that is not worth a move. Default: 0.
	MinOps float64
	_      struct{}
}

// validate sets defaults and returns an error for values out of range.
func (o *Options) validate() error {
	o.Count, o.Load = cmp.Or(o.Count, 0.05), cmp.Or(o.Load, 0.1)
	o.Settle, o.PerNode = cmp.Or(o.Settle, 0.5), cmp.Or(o.PerNode, 4)
	o.MaxMoves = cmp.Or(o.MaxMoves, math.MaxInt)
	for _, f := range []struct {
		what  string
		value float64
	}{{"count", o.Count}, {"load", o.Load}, {"settle", o.Settle}} {
		if !(f.value > 0 && f.value < 1) {
			return fmt.Errorf("placement: options: %s of %v: expected more than 0 and less than 1", f.what, f.value)
		}
	}
	if o.Window < 0 || !(o.MinOps >= 0) {
		return fmt.Errorf("placement: options: Window is %v and MinOps %v, expected 0 or more", o.Window, o.MinOps)
	}
	if o.PerNode < 0 || o.MaxMoves < 0 {
		return fmt.Errorf("placement: options: PerNode is %d and MaxMoves %d, expected 0 or more", o.PerNode, o.MaxMoves)
	}
	return nil
}
