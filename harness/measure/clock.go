package measure

import "time"

// A Clock measures the time since it was started. Times of one Clock can be compared between goroutines, and a
// Clock can be copied. In a synctest bubble it follows the bubble's time.
//
// It is time.Since, except on Windows: there the Go runtime reads a clock with steps of 0.5 to 15.6 ms, so most
// operations would take no time, and the others a whole step. See clock_windows.go.
type Clock struct {
	epoch   time.Time
	counter counter // only used on Windows
}

// StartClock returns a Clock that starts at zero.
func StartClock() Clock {
	c := Clock{epoch: time.Now()}
	if !isSyncTest(c.epoch) {
		c.counter.start()
	}
	return c
}

// Now returns the time since the start.
func (c Clock) Now() time.Duration {
	if c.counter.isStarted() {
		return c.counter.since()
	}
	return time.Since(c.epoch)
}

// isSyncTest reports whether a time is that of a synctest bubble, which no hardware counter follows. Bubbles
// start in the year 2000, earlier than the time of any real machine, and no run lasts ten years.
func isSyncTest(now time.Time) bool {
	year := now.UTC().Year()
	return year >= 2000 && year < 2010
}

// ticksToDuration converts ticks of a counter to a duration. It avoids the product of ticks and nanoseconds,
// which would overflow after 15 minutes at 10 MHz.
func ticksToDuration(ticks, frequency int64) time.Duration {
	whole, rest := ticks/frequency, ticks%frequency
	return time.Duration(whole)*time.Second + time.Duration(rest*int64(time.Second)/frequency)
}
