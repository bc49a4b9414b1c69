package budget

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfile"
)

const (
	buildPrefix = "# build:"
	// largeSuffix marks the counter of a known violation.
	largeSuffix = "@large"
	// unreleased stands for the count of a release that has none.
	unreleased = -1
)

// newFileHeader begins a file that the flag creates.
const newFileHeader = `# Cost budgets. go test -budget.update rewrites this file.
# Fields: operation, counter, budget, count of the latest release, reason for a rise.
`

// A line is a budget, or without an operation a comment or an empty line.
type line struct {
	comment            string
	operation, counter string
	budget, release    int64
	reason             string
	number             int  // in the file, from 1; 0 for a new line
	checked            bool // a test has measured it
}

// parse returns the lines of a budget file. Its errors begin with name and the number of the line.
func parse(name, text string) (lines []*line, err error) {
	if text, err = textfile.Decode([]byte(text)); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	seen := map[[2]string]int{}
	for s := range strings.Lines(text) {
		l, err := parseLine(strings.TrimSpace(s))
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, len(lines)+1, err)
		}
		lines = append(lines, l)
		l.number = len(lines)
		key := [2]string{l.operation, l.counter}
		if l.operation != "" && seen[key] != 0 {
			return nil, fmt.Errorf("%s:%d: %s %s already has a budget in line %d", name, l.number, l.operation, l.counter, seen[key])
		}
		seen[key] = l.number
	}
	return lines, nil
}

func parseLine(s string) (*line, error) {
	if s == "" || s[0] == '#' {
		return &line{comment: s}, nil
	}
	fields := strings.Fields(s)
	if len(fields) < 4 {
		return nil, errors.New("expected an operation, a counter, a budget, the release's count or -, and an optional reason")
	}
	l := &line{operation: fields[0], counter: fields[1], release: unreleased, reason: strings.Join(fields[4:], " ")}
	var err error
	if l.budget, err = strconv.ParseInt(fields[2], 10, 64); err != nil || l.budget < 0 {
		return nil, fmt.Errorf("the budget is %q, expected a count", fields[2])
	}
	if fields[3] != "-" {
		if l.release, err = strconv.ParseInt(fields[3], 10, 64); err != nil || l.release < 0 {
			return nil, fmt.Errorf("the release's count is %q, expected a count or -", fields[3])
		}
	}
	return l, nil
}

// format returns the text of a budget file, with aligned columns.
func format(lines []*line) string {
	operations, counters := 0, 0
	for _, l := range lines {
		operations, counters = max(operations, len(l.operation)), max(counters, len(l.counter))
	}
	var b strings.Builder
	for _, l := range lines {
		s := l.comment
		if l.operation != "" {
			release := "-"
			if l.release != unreleased {
				release = strconv.FormatInt(l.release, 10)
			}
			s = fmt.Sprintf("%-*s  %-*s %8d %8s  %s", operations, l.operation, counters, l.counter, l.budget, release, l.reason)
		}
		b.WriteString(strings.TrimRight(s, " ") + "\n")
	}
	return b.String()
}

// usedReason matches a reason that the flag has used, and captures the budget that it covers.
var usedReason = regexp.MustCompile(`\[(\d+)\]$`)

// hasNewReason reports whether the line has a reason that has not covered a rise yet.
func (l *line) hasNewReason() bool { return l.reason != "" && !usedReason.MatchString(l.reason) }

// isJustified reports whether the budget is at most the release's count, or its reason covers it.
func (l *line) isJustified() bool {
	if l.release == unreleased || l.budget <= l.release || l.hasNewReason() {
		return true
	}
	m := usedReason.FindStringSubmatch(l.reason)
	if m == nil || m[0] == l.reason {
		return false
	}
	covered, err := strconv.ParseInt(m[1], 10, 64)
	return err == nil && l.budget <= covered
}

func (l *line) isEmpty() bool { return l.operation == "" && l.comment == "" }
