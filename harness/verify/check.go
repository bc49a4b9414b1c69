package verify

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// DefaultTimeout is the default time limit of a check.
const DefaultTimeout = 30 * time.Second

// ErrUndecided means that the search timed out. The history may or may not be linearizable.
var ErrUndecided = errors.New("verify: undecided")

// A Violation is a key whose history is not linearizable.
type Violation struct {
	Key string
	// Calls are the operations on Key, in the order they were made.
	Calls []string
	// Explained is the longest partial linearization found, and State the value of the register after it.
	Explained []string
	State     string
	// Stuck are the operations that could come next, none of which is consistent with State.
	Stuck []string

	info porcupine.LinearizationInfo
}

// maxShown bounds the lines of each list in an error.
const maxShown = 30

// Error explains the violation, with the operations around it.
func (v *Violation) Error() string {
	var s strings.Builder
	fmt.Fprintf(&s, "verify: key %q is not linearizable: of %d operations %d can be ordered, leaving %s; none of these can follow:\n",
		v.Key, len(v.Calls), len(v.Explained), v.State)
	writeLines(&s, v.Stuck, 0)
	s.WriteString("the order so far, its end:\n")
	writeLines(&s, v.Explained, max(0, len(v.Explained)-maxShown))
	return s.String()
}

// writeLines writes up to maxShown indented lines, starting at the index from, and then the number of the remaining
// ones.
func writeLines(s *strings.Builder, lines []string, from int) {
	for i, line := range lines[from:] {
		if i == maxShown {
			fmt.Fprintf(s, "  and %d more\n", len(lines)-from-maxShown)
			return
		}
		fmt.Fprintf(s, "  %s\n", line)
	}
}

// Draw writes a visualization of the key's history as HTML.
func (v *Violation) Draw(path string) error {
	if err := porcupine.VisualizePath(model, v.info, path); err != nil {
		return fmt.Errorf("verify: picture of key %q: %w", v.Key, err)
	}
	return nil
}

// Check returns nil if the history is linearizable. Otherwise it returns a *Violation for the first key, in
// alphabetical order, that is not; ErrUndecided if the search takes longer than timeout (0 selects
// DefaultTimeout); or ErrFull. Operations without a result count as unknown.
func (h *History) Check(timeout time.Duration) error {
	if timeout <= 0 {
		timeout = DefaultTimeout
	}
	keys, err := h.byKey()
	if err != nil {
		return err
	}
	deadline := time.Now().Add(timeout)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		calls := keys[key]
		// A timeout of zero or less would mean none at all.
		left := max(time.Until(deadline), time.Millisecond)
		switch porcupine.CheckOperationsTimeout(model, porcupineOperations(calls), left) {
		case porcupine.Illegal:
			return explainViolation(key, calls, timeout)
		case porcupine.Unknown:
			return fmt.Errorf("%w: key %q: %d operations, %d of unknown outcome, in %v",
				ErrUndecided, key, len(calls), countUnknownOutcomes(calls), timeout)
		}
	}
	return nil
}

func countUnknownOutcomes(calls []Call) (n int) {
	for i := range calls {
		if calls[i].result == unknown {
			n++
		}
	}
	return n
}

// explainViolation repeats the search for a key and keeps the partial linearizations that the report needs. These take
// too much memory to keep for valid histories.
func explainViolation(key string, calls []Call, timeout time.Duration) *Violation {
	v := &Violation{Key: key, State: register{}.String()}
	for i := range calls {
		v.Calls = append(v.Calls, calls[i].String())
	}
	_, v.info = porcupine.CheckOperationsVerbose(model, porcupineOperations(calls), timeout)
	var longest []int
	for _, part := range v.info.PartialLinearizations() {
		for _, order := range part {
			if len(order) > len(longest) {
				longest = order
			}
		}
	}
	state, done := register{}, map[int]bool{}
	for _, i := range longest {
		_, state = calls[i].step(state)
		v.Explained = append(v.Explained, v.Calls[i])
		done[i] = true
	}
	v.State = state.String()
	v.Stuck = blockedOperations(calls, done)
	return v
}

// blockedOperations returns the operations that could come next: those that began before any other remaining
// one returned.
func blockedOperations(calls []Call, done map[int]bool) []string {
	var rest []*Call
	first := time.Duration(-1)
	for i := range calls {
		c := &calls[i]
		if done[i] {
			continue
		}
		rest = append(rest, c)
		if c.result == answered && (first < 0 || c.returned < first) {
			first = c.returned
		}
	}
	slices.SortStableFunc(rest, func(a, b *Call) int { return cmp.Compare(a.called, b.called) })
	var lines []string
	for _, c := range rest {
		if first < 0 || c.called <= first {
			lines = append(lines, c.String())
		}
	}
	return lines
}

// Require fails t unless h is linearizable. It prints the seed that reproduces the workload and its faults, and
// the operations that do not fit. It writes a visualization to t's artifact directory, which go test keeps with
// -artifacts.
func Require(t testing.TB, h *History, seed uint64) {
	t.Helper()
	err := h.Check(0)
	if err == nil {
		return
	}
	var v *Violation
	if !errors.As(err, &v) {
		t.Fatalf("seed %d: %v", seed, err)
	}
	path := filepath.Join(t.ArtifactDir(), "violation.html")
	if drawErr := v.Draw(path); drawErr != nil {
		path = drawErr.Error()
	}
	t.Fatalf("seed %d: %v\npicture (kept under -artifacts): %s", seed, v, path)
}
