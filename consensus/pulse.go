package consensus

import "time"

// UntilPulse returns the time until the wall clock is next at a multiple of an interval. Waking an idle process costs more than most of
// its periodic work. Loops that sleep this long share their wake-ups if their intervals divide each other, also with the messages that
// such loops of other nodes send. The result is between 1/16 and 17/16 of the interval, whatever the clock does.
func UntilPulse(interval time.Duration) time.Duration {
	margin := interval / 16 // a timer can fire just before the multiple, since it follows the monotonic clock
	return interval + margin - ((time.Duration(time.Now().UnixNano())+margin)%interval+interval)%interval
}
