package instructions

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// Program is the program that counts.
const Program = "valgrind"

// StartLate is a further word of Command, with which the process must start the counting itself, as harness.Twin does after its set-up.
const StartLate = "--instr-atstart=no"

// ErrNothingTimed reports counts that lack the benchmark.
var ErrNothingTimed = errors.New("callgrind has seen no timed part of a benchmark")

// Env is the environment of a counted process. Valgrind runs one thread at a time, and fails on the signals that preempt goroutines.
var Env = []string{"GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=4GiB", "GODEBUG=asyncpreemptoff=1"}

// Callgrind begins a new part of its output before each of these functions.
const (
	startTimer  = "testing.timerHasStarted"
	stopTimer   = "testing.timerWillStop"
	resetTimer  = "testing.timerWasReset"
	printResult = "testing.BenchmarkResult.String"
)

// Command returns the words that precede a test binary to write its counts to a file.
func Command(out string) []string {
	words := []string{
		Program, "--tool=callgrind", "--quiet", "--fair-sched=yes", "--vgdb=no", "--read-inline-info=no", "--dump-instr=yes", "--dump-line=no",
		"--compress-pos=no", "--combine-dumps=yes", "--callgrind-out-file=" + strings.ReplaceAll(out, "%", "%%"),
	}
	for _, function := range []string{startTimer, stopTimer, resetTimer, printResult} {
		words = append(words, "--dump-before="+function)
	}
	return words
}

// A call is an edge of the call graph, by the addresses of the calling instruction and of its target.
type call struct{ from, to uint64 }

// A callCost has the number of calls, and the instructions until they returned.
type callCost struct{ calls, inclusive float64 }

// counts are those of the timed parts.
type counts struct {
	executed map[uint64]float64 // by address
	calls    map[call]callCost
}

// parse sums the parts of callgrind's output in which the timer ran, from its last reset to the first result.
func parse(r io.Reader) (counts, error) {
	c := counts{map[uint64]float64{}, map[call]callCost{}}
	var isTimed bool
	var trigger string     // the function whose call has ended this part
	var pending *[2]uint64 // the number and the target of the calls that the next line describes
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := lines.Text()
		if next, ok := strings.CutPrefix(line, "desc: Trigger: "); ok {
			switch trigger {
			case startTimer, stopTimer:
				isTimed = trigger == startTimer
			case resetTimer:
				clear(c.executed)
				clear(c.calls)
			}
			if trigger = strings.TrimPrefix(next, "--dump-before="); trigger == printResult && len(c.executed) > 0 {
				return c, nil
			}
		}
		text, isCall := strings.CutPrefix(line, "calls=")
		if !isTimed || (!isCall && !strings.HasPrefix(line, "0x")) {
			continue
		}
		switch n, err := twoNumbers(text); {
		case err != nil:
			return c, fmt.Errorf("callgrind's line %q: %w", line, err)
		case isCall:
			pending = &n
		case pending != nil:
			edge := call{n[0], pending[1]}
			c.calls[edge] = callCost{c.calls[edge].calls + float64(pending[0]), c.calls[edge].inclusive + float64(n[1])}
			pending = nil
		default:
			c.executed[n[0]] += float64(n[1])
		}
	}
	return c, errors.Join(lines.Err(), ErrNothingTimed)
}

// twoNumbers parses the numbers of a line. Callgrind omits a final 0.
func twoNumbers(line string) (n [2]uint64, err error) {
	for i, field := range strings.Fields(line) {
		if i < len(n) && err == nil {
			n[i], err = strconv.ParseUint(field, 0, 64)
		}
	}
	return n, err
}
