package turns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
)

const (
	// minSampleTime is the least CPU time of a side in a sample. Where time is short, many samples are better than long ones, because layouts
	// differ by more than turns do. After a long set-up samples are few, and the least time rises up to longSampleTime.
	minSampleTime, longSampleTime = 10 * time.Millisecond, 100 * time.Millisecond
	// usualLength is the multiple of the least time at which turns deviate by less than 1 %.
	usualLength = 4
	// maxHeapBytes bounds what a sample allocates, since the collector is off.
	maxHeapBytes = 32 << 20
	// minBurst is the least CPU time between two waits of a benchmark. With less, its CPU time is mostly that of waking up.
	minBurst = 250 * time.Microsecond
	// minWaits are more than a process has by chance.
	minWaits = 10
	// minTimed is the least time between a start and a stop of the timer. Reading the CPU clock varies by a tenth of that.
	minTimed = 2 * time.Microsecond
)

// A Run runs the benchmark of a side in a new process, and returns its output. Side 0 is the base. Both sides run concurrently.
type Run func(ctx context.Context, side int, in gorunner.Invocation) (string, error)

// A Method says how the samples of a benchmark are taken.
type Method struct {
	Benchmark string `json:"benchmark"`
	// Iterations are those of the shortest sample, and MaxIterations bound those of longer ones.
	Iterations    int `json:"iterations"`
	MaxIterations int `json:"max_iterations"`
	// BytesEach is what an iteration allocates.
	BytesEach int `json:"bytes_each"`
	// Begin is the number of the start or reset of the timer that ends the set-up of each side.
	Begin [2]int `json:"begin"`
	// StopsTimer says that the operations stop and start the timer.
	StopsTimer bool `json:"stops_timer,omitempty"`
	// WholeProcess selects the fallback for binaries without hooks.
	WholeProcess bool `json:"whole_process,omitempty"`
}

// A report is what the hooks print after a run.
type report struct {
	begin, events, operations, turns int
	// These are CPU times: while the timer ran, from begin to the end, before begin, and of child processes.
	timed, span, setUp, children time.Duration
	waits                        int
	setsTime                     bool
}

// mostlyWaits reports whether a run of some iterations has had little CPU time between its waits.
func (r report) mostlyWaits(iterations int) bool {
	return r.waits >= min(max(iterations, 2), minWaits) && r.span < time.Duration(r.waits)*minBurst
}

// Calibrate runs both sides shortly, to find the ends of their set-ups and to set Iterations. Its error says why
// turns cannot serve the benchmark.
func (m *Method) Calibrate(ctx context.Context, run Run) error {
	m.Iterations = m.MaxIterations
	if m.WholeProcess {
		return m.calibrateWhole(ctx, run)
	}
	// Package testing runs one iteration in another way than several.
	least := min(2, m.MaxIterations)
	trial := max(least, m.MaxIterations/10)
	reports, err := m.runHooked(ctx, run, trial, 0)
	base, head := reports[0], reports[1]
	switch {
	case err != nil:
		return err
	case base.setsTime || head.setsTime:
		return errors.New("it reports its own ns/op")
	case base.children+head.children > (base.span+head.span)/100:
		return errors.New("it starts other processes")
	case base.mostlyWaits(trial) || head.mostlyWaits(trial):
		return errors.New("it mostly waits")
	case base.timed < time.Duration(base.events-base.begin)*minTimed:
		return errors.New("it stops its timer after each short operation")
	}
	length := min(max(minSampleTime, base.setUp/4), longSampleTime)
	if m.BytesEach > 0 {
		m.MaxIterations = max(least, min(m.MaxIterations, maxHeapBytes/m.BytesEach))
	}
	m.Iterations = max(least, min(m.MaxIterations, int(float64(trial)*float64(length)/float64(max(base.span, head.span, 1)))))
	m.Begin = [2]int{base.begin, head.begin}
	m.StopsTimer = base.events > base.begin || head.events > head.begin
	return nil
}

// Measure returns the CPU nanoseconds per operation of both sides. The sample is at most maxLength times as long as the shortest. A
// benchmark that many earlier samples have not decided is noisy, and gets longer ones.
func (m *Method) Measure(ctx context.Context, run Run, earlier, maxLength int) (cpu [2]float64, err error) {
	if m.WholeProcess {
		cpu, _, err = m.measureWhole(ctx, run)
	} else {
		var reports [2]report
		length := max(1, min(usualLength*min(1+earlier/minSamples, 3), maxLength))
		reports, err = m.runHooked(ctx, run, min(m.Iterations*length, m.MaxIterations), earlier%2)
		for side, r := range reports {
			cpu[side] = float64(r.timed) / float64(max(r.operations, 1))
		}
	}
	if err == nil && min(cpu[0], cpu[1]) <= 0 {
		err = errTooShort
	}
	return cpu, err
}

var errTooShort = errors.New("its operations take too little of the CPU time of its process")

// runHooked runs both sides, which take turns if Begin is set. The side first has the first turn.
func (m *Method) runHooked(ctx context.Context, run Run, iterations, first int) (reports [2]report, err error) {
	dir, err := os.MkdirTemp("", "phantom-turns-") // for the pipes of the token
	if err != nil {
		return reports, err
	}
	err = gorunner.OnBothSides(ctx, func(ctx context.Context, side int) error {
		runtime.LockOSThread() // the process dies with the thread that has started it
		defer runtime.UnlockOSThread()
		in, heapBytes := invocation(iterations), min(iterations*m.BytesEach, maxHeapBytes)
		in.Env = append(in.Env, fmt.Sprintf("PHANTOM_TURNS=%q %q %d %d %d", "Benchmark"+m.Benchmark, dir, side^first, m.Begin[side], heapBytes))
		text, err := run(ctx, side, in)
		if err = cmp.Or(err, failureIn(text)); err != nil {
			return err
		}
		const prefix = "\nturns: "
		r, last := &reports[side], strings.TrimPrefix(text[max(strings.LastIndex(text, prefix), 0):], prefix)
		if _, err := fmt.Sscan(last, &r.begin, &r.events, &r.operations, &r.turns, &r.timed, &r.span, &r.setUp, &r.children, &r.waits, &r.setsTime); err != nil {
			return errors.New("it does not run with GOMAXPROCS=1")
		}
		if m.Begin[side] > 0 && r.turns == 0 {
			return errors.New("its calls of the timer differ from run to run")
		}
		return nil
	})
	return reports, errors.Join(err, os.RemoveAll(dir))
}

func invocation(iterations int) gorunner.Invocation {
	return gorunner.Invocation{Flags: []string{fmt.Sprintf("-test.benchtime=%dx", iterations)}, Env: []string{"GOMAXPROCS=1"}}
}

// failureIn returns an error for the output of a failed process, with the line that most likely has the cause.
func failureIn(text string) error {
	if !strings.Contains(text, "\nFAIL\t") && !strings.Contains(text, "--- FAIL") {
		return nil
	}
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
	cause := strings.Join(lines[max(len(lines)-2, 0):], " ")
	if i := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "panic: ") || strings.Contains(line, ".go:") }); i >= 0 {
		cause = lines[i]
	}
	return fmt.Errorf("it fails beside a second process, or with GOMAXPROCS=1: %s", strings.Join(strings.Fields(cause), " "))
}
