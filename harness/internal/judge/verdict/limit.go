package verdict

import "github.com/phantomdb/phantomdb/harness/internal/present/document"

// A Limit says whether measurements meet an expectation.
type Limit string

// The verdicts against a limit, as they are printed.
const (
	Pass Limit = "pass"
	Miss Limit = "miss"
	// KnownMiss means that the limit is missed, but the known bound of its baseline holds.
	KnownMiss Limit = "known miss"
	// NotApplicable means that there are no results of the baseline's modes.
	NotApplicable Limit = "not applicable"
	// Undecided is neither a pass nor a miss. The next three verdicts also name a reason for that.
	Undecided Limit = "undecided"
	// WithinNoise means that the confidence interval of the samples contains the limit.
	WithinNoise Limit = "within noise"
	// BusyMachine means that a time or a rate did not meet its limit while other programs took much of the machine.
	BusyMachine Limit = "busy machine"
	// Missing means that the results lack the benchmark or its unit, or have too few operations.
	Missing Limit = "missing"
)

// Tone returns how a document shows the verdict.
func (v Limit) Tone() document.Tone {
	switch v {
	case Pass:
		return document.Good
	case Miss:
		return document.Bad
	case NotApplicable, "":
		return document.Soft
	}
	return document.Open
}
