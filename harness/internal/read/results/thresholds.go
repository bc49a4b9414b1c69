package results

// The thresholds of practical significance, as fractions. Smaller changes may be real, but are not worth an
// investigation.
const (
	SpeedFloor   = 0.05 // of times and rates
	TailFloor    = 0.15 // of high percentiles
	CounterFloor = 0.01 // for counts per operation
)
