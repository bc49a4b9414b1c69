// Command moved prints the CPU time of some small loops. With the tag "grown" an unmeasured function before them is longer.
package main

import (
	"fmt"
	"os"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

//go:noinline
func unmeasured(n int) int {
	if grown && n > 1000 {
		return 1000 + n%777
	}
	return n
}

//go:noinline
func ramp(data []byte, n int) int {
	for i := range data {
		data[i] = byte(n + i)
	}
	return n
}

//go:noinline
func sum(data []byte, n int) int {
	for _, c := range data {
		n += int(c)
	}
	return n
}

//go:noinline
func count(data []byte, n int) (found int) {
	for _, c := range data {
		if c == byte(n) {
			found++
		}
	}
	return found
}

//go:noinline
func mask(data []byte, n int) int {
	if len(data) == 0 {
		return 0
	}
	for i := range data {
		data[i] ^= byte(n)
	}
	return int(data[0])
}

func cpuTime() time.Duration {
	user, system, _ := measure.CPU()
	return user + system
}

func main() {
	const calls = 10_000
	data := make([]byte, 512+unmeasured(len(os.Args)-1))
	for _, loop := range []func([]byte, int) int{ramp, sum, count, mask} {
		start := cpuTime()
		for n := range calls {
			loop(data, n)
		}
		fmt.Printf("%.4g ", float64(cpuTime()-start)/calls)
	}
}
