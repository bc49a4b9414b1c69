//go:build !windows

package measure

import "time"

// A counter is unused on this platform: time.Since is exact to the nanosecond, and as cheap as reading a hardware
// counter.
type counter struct{}

func (counter) start()               {}
func (counter) isStarted() bool      { return false }
func (counter) since() time.Duration { return 0 }
