package bisectsearch

import (
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// A Lab builds and measures commits. Any error but an *UnusableError ends the search.
type Lab interface {
	// Build returns a fingerprint that is equal for commits whose benchmark has equal sources.
	Build(commit string) (fingerprint string, err error)
	// Run returns the counter in run n of a commit. Runs with equal n have equal workloads.
	Run(commit string, n int) (float64, error)
	// Pair returns the values of pair n of two commits. The stages have separate pairs.
	Pair(base, head string, stage regression.Stage, n int) (ofBase, ofHead float64, err error)
	// Branches returns the merge among two neighbours of a path, if there is one, and a path for each of its branches.
	Branches(base, head string) (merge string, paths [][]string, err error)
}

// An UnusableError says that a commit cannot be measured: it does not build, lacks the benchmark, or fails it.
type UnusableError struct{ Commit, Why string }

func (e *UnusableError) Error() string { return e.Commit + ": " + e.Why }

// Options describe the quantity, and limit the search.
type Options struct {
	// Counter says that the quantity counts events, so that its changes add up as differences.
	Counter        bool
	HigherIsBetter bool
	// Threshold is the smallest change between the ends that counts, as a fraction. Steps count from half of it, so
	// that noise does not lose a step that is just above it.
	Threshold float64
	// Resolution, if positive, is a difference of a counter that counts however large the counter is, unless its runs
	// vary by more.
	Resolution float64
	// MaxCulprits ends the search after that many steps for the worse; 0 means no limit.
	MaxCulprits int
	// Cuts are commits at which to split ranges first: the ends of the steps of another quantity.
	Cuts map[string]bool
	// Found, if not nil, is called with each step when it is confirmed. An error ends the search.
	Found func(Change) error
}

// A Change is the difference between two commits.
type Change struct {
	// Path has both commits, and those between them. Those between the ends of a step could not be measured.
	Path []string
	// Merges are the merges through which the search came to the path, the outermost first.
	Merges []string
	// Base and Head are typical values of both ends. For a merge they differ only by its own part.
	Base, Head float64
	// Effect is the relative difference of Head to Base, which Low and High bound with regression.Confidence.
	Effect, Low, High regression.Share
	Worse             bool
	Pairs             int
	// Share is the part of the whole change, negative for an improvement.
	Share float64
	// Why is the reason for which a range was not narrowed to a step.
	Why string

	score float64
}

// Ends returns the first and the last commit of the path.
func (c *Change) Ends() (base, head string) { return c.Path[0], c.Path[len(c.Path)-1] }

// The reasons for which a range is left.
const (
	NotSearched  = "not searched"
	NotConfirmed = "suspected, and not confirmed yet"
	Undecided    = "too noisy to decide"
	Spread       = "spread over steps that are too small to name"
)

// A Result is what a search has found until it ended.
type Result struct {
	// Verdict is that of the ends: verdict.Regress, verdict.Improve, verdict.Equivalent or verdict.Inconclusive.
	Verdict verdict.Change
	Whole   Change
	// Steps are the confirmed changes, and Left the ranges that differ or may differ. The worst come first.
	Steps, Left []Change
	// Unexplained is the share of the whole change that the steps do not add up to.
	Unexplained float64
	// Complete says that no range is waiting for a search with more time, or a higher limit.
	Complete bool
}

// A scale converts pairs of values to scores, which add up along a path and are positive for the worse. The score of a
// time is the logarithm of a ratio. That of a counter is a difference, as a share of the counter's level.
type scale struct {
	sign  float64
	level float64 // 0 for a time
}

// smallestValue keeps the ratio of times finite.
const smallestValue = 1e-9

func (s scale) score(base, head float64) float64 {
	if s.level > 0 {
		return s.sign * (head - base) / s.level
	}
	return s.sign * math.Log(max(head, smallestValue)/max(base, smallestValue))
}

// head returns the value that differs from base by a score.
func (s scale) head(base, score float64) float64 {
	if s.level > 0 {
		// Rounding restores whole numbers.
		return math.Round((base+s.sign*score*s.level)*1e6) / 1e6
	}
	return base * math.Exp(s.sign*score)
}
