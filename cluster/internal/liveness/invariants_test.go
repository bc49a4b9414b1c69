package liveness

import "fmt"

// checkInvariants returns an error for the first broken invariant.
func (d *Detector) checkInvariants() error {
	if d.multiplier < 1 || d.multiplier > d.o.MaxMultiplier {
		return fmt.Errorf("liveness: multiplier %v", d.multiplier)
	}
	for i, w := range d.nodes {
		switch {
		case i > 0 && d.nodes[i-1].id >= w.id:
			return fmt.Errorf("liveness: node %d behind %d", w.id, d.nodes[i-1].id)
		case w.excusedSilence < 0 || w.condition > Dead:
			return fmt.Errorf("liveness: node %d %v, %v excused", w.id, w.condition, w.excusedSilence)
		case w.condition == Dead && w.probing:
			return fmt.Errorf("liveness: node %d is dead and probed", w.id)
		}
	}
	return nil
}
