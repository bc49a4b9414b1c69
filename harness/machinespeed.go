package harness

import (
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/measure"
)

const (
	// referenceRounds is odd, so that the median is a sample.
	referenceRounds = 15
	// referenceSteps is the length of the reference computation, which takes a millisecond or two.
	referenceSteps = 1 << 18
	// referenceWords fill 256 KiB: more than a processor's L1 cache, less than its L2 cache.
	referenceWords = 1 << 15
)

// probeCompute measures a fixed computation, by which the speed of machines can be compared.
func probeCompute() *artifact.Probe {
	table := make([]uint64, referenceWords)
	computeReference(table) // warm-up: fault in the table's pages and wake the processor
	times := make([]time.Duration, 0, referenceRounds)
	for range referenceRounds {
		clock := measure.StartClock()
		computeReference(table)
		times = append(times, clock.Now())
	}
	return medianTime(times)
}

// computeReference runs the fixed computation once: arithmetic, random reads and writes in a table, and
// unpredictable branches. The function and its constants must never change, because results are scaled by its
// time and compared over years. It calls no functions, so only the compiler and the processor affect it.
func computeReference(table []uint64) uint64 {
	for i := range table {
		table[i] = uint64(i)
	}
	x, sum := uint64(88172645463325252), uint64(0)
	for range referenceSteps {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		slot := &table[x%referenceWords]
		if *slot&1 == 0 {
			sum += *slot * 31
		} else {
			sum ^= *slot >> 3
		}
		*slot += x
	}
	return sum
}
