package results

import "fmt"

// A Kind says what a reader can do about a problem.
type Kind int

const (
	// Unreadable is a file that cannot be opened, or has no benchmark text.
	Unreadable Kind = iota
	// Syntax is a line that looks like a result but is malformed.
	Syntax
	// Truncated is a file that ends in the middle of a line.
	Truncated
	// Empty is a text without results.
	Empty
	// Foreign are results of other benchmarks than this harness's.
	Foreign
	// Mixed are results from different machines.
	Mixed
	// UnknownUnit is a unit of the harness's results without a declared better direction.
	UnknownUnit
	// Failed is a benchmark or package that failed. Its remaining results are missing.
	Failed
	// Interrupted is a run, or its text, that ended before the last case.
	Interrupted
	// Ambiguous is a text that can be read in two ways.
	Ambiguous
)

// Bad reports whether the file cannot be used as results of this harness. The other kinds are valid
// results of an incomplete run.
func (k Kind) Bad() bool { return k != Failed && k != Interrupted }

// Partial reports whether some results are missing and the others are valid.
func (k Kind) Partial() bool {
	return k == Failed || k == Interrupted || k == Syntax || k == Truncated
}

// IsForeign reports whether the only problem is that the results come from other benchmarks than this
// harness's.
func (k Kind) IsForeign() bool { return k == Foreign || k == UnknownUnit }

// A Problem is a defect of a file. Text describes it, and what was expected.
type Problem struct {
	Kind Kind
	File string
	Line int // 0: the whole file
	Text string
}

func newProblem(kind Kind, file string, line int, format string, args ...any) Problem {
	return Problem{kind, file, line, fmt.Sprintf(format, args...)}
}

func (p Problem) String() string {
	if p.Line == 0 {
		return fmt.Sprintf("%s: %s", p.File, p.Text)
	}
	return fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Text)
}
