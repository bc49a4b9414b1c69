package commit

import (
	"fmt"
	"slices"
)

// check returns an error if the state is inconsistent.
func (l Local) check() error {
	for i, k := range l.Keys {
		n := 0
		for _, is := range []bool{k.Intent != 0, k.Applied != 0, k.Buried} {
			if is {
				n++
			}
		}
		switch {
		case n > 1:
			return fmt.Errorf("commit: key %d has %+v", i, k)
		case k.Intent != 0 && !k.Holder.Zero():
			return fmt.Errorf("commit: key %d has an intent beside that of %v", i, k.Holder)
		case k.Applied != 0 && (l.Record.Status == Staging || l.Record.Status == Aborted):
			return fmt.Errorf("commit: key %d was applied, and the record is %v", i, l.Record)
		}
	}
	if l.Record.Status == Expired {
		return fmt.Errorf("commit: record %v", l.Record)
	}
	return nil
}

// check returns an error if an invariant is violated.
func (c *Coordinator) check() error {
	anchors := 0
	for i, p := range c.parts {
		switch {
		case p.retired:
			continue
		case p.anchor:
			anchors++
		}
		if c.phase > resolving && !p.resolved {
			return fmt.Errorf("commit: %v, and part %d is not resolved", c.phase, i)
		}
		if (c.phase == refreshing || c.phase == committing) && !p.prepared {
			return fmt.Errorf("commit: %v, and part %d is not prepared", c.phase, i)
		}
	}
	switch {
	case anchors != 1:
		return fmt.Errorf("commit: %d parts have the anchor", anchors)
	case c.acked && (c.phase == preparing || c.phase == refreshing || c.phase == aborting):
		return fmt.Errorf("commit: acknowledged %v while %v", c.outcome, c.phase)
	case !c.acked && c.phase >= resolving:
		return fmt.Errorf("commit: %v, and not acknowledged", c.phase)
	case c.outcome.Status == Committed && c.outcome.TS < c.plan.TS:
		return fmt.Errorf("commit: %v before %v", c.outcome, c.plan.TS)
	}
	return nil
}

// check returns an error if an invariant is violated.
func (r *Recovery) check() error {
	switch {
	case len(r.keys) != len(r.answered):
		return fmt.Errorf("commit: %d keys and %d answers", len(r.keys), len(r.answered))
	case !slices.IsSorted(r.keys):
		return fmt.Errorf("commit: keys %v", r.keys)
	case r.stage == removingRecord && !(r.keysComplete && r.outcome.Status == Committed):
		return fmt.Errorf("commit: %v of a transaction %v, whole=%t", r.stage, r.outcome, r.keysComplete)
	case (r.stage == preventing || r.stage == deciding) && r.record.Status != Staging:
		return fmt.Errorf("commit: %v, and it was %v", r.stage, r.record)
	}
	return nil
}
