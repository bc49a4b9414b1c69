package verdict

import "github.com/phantomdb/phantomdb/harness/internal/present/document"

// A Change says whether one quantity differs between two versions.
type Change string

// The verdicts between versions, as they are printed.
const (
	Regress Change = "regress"
	Improve Change = "improve"
	// Equivalent means that the effect is significantly below the unit's threshold.
	Equivalent Change = "equivalent"
	// Inconclusive means that the effect may be above or below the threshold: more pairs would decide.
	Inconclusive Change = "inconclusive"
	// Unstable means that even four times as many pairs would not decide: the benchmark must become longer or less noisy.
	Unstable Change = "unstable"
	// Invalid means that there are not enough valid pairs.
	Invalid Change = "invalid"
	// New and Gone mean that only one side has the benchmark.
	New  Change = "new"
	Gone Change = "gone"
)

// Tone returns how a document shows the verdict.
func (v Change) Tone() document.Tone {
	switch v {
	case Improve:
		return document.Good
	case Regress:
		return document.Bad
	case Equivalent, New:
		return document.Soft
	}
	return document.Open
}
