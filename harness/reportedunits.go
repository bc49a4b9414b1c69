package harness

import (
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// reportedUnits holds the units of all benchmark lines of the process.
var reportedUnits unitSet

// A unitSet is a set of unit names.
type unitSet struct {
	mu    sync.Mutex
	names map[string]bool // guarded by mu
}

// add adds the units of a benchmark line.
func (s *unitSet) add(values map[string]float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.names == nil {
		s.names = map[string]bool{}
	}
	for unit := range values {
		s.names[unit] = true
	}
}

// writeDeclarations writes a Unit line for each unit of the harness that was printed. These lines come after the results:
// tools accept them anywhere, and a user sees the first result earlier.
func (s *unitSet) writeDeclarations(out io.Writer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.names) == 0 {
		return nil
	}
	var all strings.Builder
	if err := measure.WriteUnits(&all); err != nil {
		return err
	}
	for line := range strings.Lines(all.String()) {
		if s.names[strings.Fields(line)[1]] {
			if _, err := io.WriteString(out, line); err != nil {
				return fmt.Errorf("harness: units: %w", err)
			}
		}
	}
	return nil
}
