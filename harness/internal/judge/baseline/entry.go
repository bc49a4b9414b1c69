package baseline

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// module is the import path that a bench field is relative to if its first element has no dot.
const module = "github.com/phantomdb/phantomdb"

// A Kind is the kind of an expectation: a level, a band or a scaling law.
type Kind string

// The kinds, by the word that begins an entry.
const (
	Level   Kind = "level"
	Band    Kind = "band"
	Scaling Kind = "scaling"
)

// An Entry is one expectation in a baseline file.
type Entry struct {
	Kind    Kind
	Name    string
	Package string // import path
	Bench   string // without "Benchmark" and processors; one key may be *
	Unit    string
	// Limit is the bound of a level or a law. Known is an optional weaker bound: while it holds, a miss of Limit is a
	// known failure.
	Limit, Known Limit
	// Value and Allow define a band: Value-Allow to Value+Allow pass.
	Value, Allow float64
	relative     bool // Allow was written as a share of Value
	// Runs is how many samples a band was derived from.
	Runs int
	// Law is efficiency, loss or gain. From and To are the numbers of nodes that it spans, and Points are further sizes
	// that must be measured.
	Law      string
	From, To int
	Points   []int
	// Modes are the modes whose results count; empty means all.
	Modes []string
	// Least is the smallest number of operations of a sample that counts.
	Least  int
	Reason string
	File   string
	Line   int
}

// A Limit is a bound for measured values.
type Limit struct {
	Op    string // <, <=, > or >=
	Value float64
	Text  string // as written, for messages
}

// isMetBy reports whether a value is within the limit.
func (l Limit) isMetBy(v float64) bool {
	switch l.Op {
	case "<":
		return v < l.Value
	case "<=":
		return v <= l.Value
	case ">":
		return v > l.Value
	default:
		return v >= l.Value
	}
}

func (l Limit) isUpperBound() bool { return l.Op == "<" || l.Op == "<=" }

// margin returns the distance of v from the limit as a share of the limit, or the absolute distance if the limit is 0.
// It is positive if v meets the limit.
func (l Limit) margin(v float64) float64 {
	d := v - l.Value
	if l.isUpperBound() {
		d = -d
	}
	if l.Value == 0 {
		return d
	}
	return d / l.Value
}

// The laws of scaling. With X(n) operations per second on n nodes and
// x(n) = X(n)/n:
const (
	// LawEfficiency is x(to)/x(from).
	LawEfficiency = "efficiency"
	// LawLoss is the largest loss per added node between neighbouring rows:
	// 1 - x(n)/x(n-1), and where nodes in between were not measured, the same
	// loss at each of them.
	LawLoss = "loss"
	// lawGain is the smallest marginal gain between neighbouring rows: the
	// throughput that each added node brings, over x(from). A loss per node
	// does not show that a large cluster has stopped growing.
	lawGain = "gain"
)

// defaultMinOps is the default of Entry.Least.
const defaultMinOps = 100

// minRuns is the minimum number of samples for a band.
const minRuns = 20

// check returns an error if a required field is missing or the fields contradict each other.
func (e *Entry) check() error {
	switch {
	case e.Bench == "":
		return fmt.Errorf("no bench: expected one such as \"consensus Propose/disk=sync\"")
	case e.Unit == "":
		return fmt.Errorf("no unit: expected one such as avg-ns")
	case e.Reason == "":
		return fmt.Errorf("no reason: expected a sentence that says why")
	case strings.Count(e.Bench, "=*") > 1:
		return fmt.Errorf("bench %s: expected at most one key with the value *", e.Bench)
	}
	if k := e.Known; k.Op != "" && (k.isUpperBound() != e.Limit.isUpperBound() || e.Limit.isMetBy(k.Value)) {
		return fmt.Errorf("known %s: expected a bound that is easier to keep than %s", k.Text, e.Limit.Text)
	}
	switch e.Kind {
	case Level:
		return e.checkLevel()
	case Band:
		return e.checkBand()
	default:
		return e.checkScaling()
	}
}

// checkLevel is check for the fields of a level: it needs a limit on the side where its unit gets worse.
func (e *Entry) checkLevel() error {
	if e.Limit.Op == "" {
		return fmt.Errorf("no limit: expected one such as \"< 5ms\"")
	}
	if measure.Timed(e.Unit) && strings.HasSuffix(e.Limit.Text, "%") {
		return fmt.Errorf("limit %s of %s: expected a time or a rate, of which there is no percentage", e.Limit.Text, e.Unit)
	}
	if measure.HigherIsBetter(e.Unit) == e.Limit.isUpperBound() {
		return fmt.Errorf("limit %s of %s: expected a bound on the side where it gets worse", e.Limit.Text, e.Unit)
	}
	return nil
}

// checkBand is check for the fields of a band: it needs a counter as its unit, minRuns samples and a valid width.
func (e *Entry) checkBand() error {
	switch {
	case measure.Timed(e.Unit):
		return fmt.Errorf("unit %s: expected a counter, since time differs from machine to machine", e.Unit)
	case e.Runs < minRuns:
		return fmt.Errorf("runs %d: expected at least %d samples behind a band", e.Runs, minRuns)
	case e.Allow < 0 || e.Value < 0:
		return fmt.Errorf("value %g, allow %g: expected no negative numbers", e.Value, e.Allow)
	case strings.HasPrefix(e.Unit, "exact-") && e.Allow != 0:
		return fmt.Errorf("allow %g of %s: expected 0, since it is exact", e.Allow, e.Unit)
	case e.Value > 0 && e.Allow >= e.Value:
		return fmt.Errorf("value %g, allow %g: expected a band that does not reach down to 0", e.Value, e.Allow)
	}
	return nil
}

// checkScaling is check for the fields of a scaling law: it needs a key *, a rate, growing sizes and a limit that suits the law.
func (e *Entry) checkScaling() error {
	switch {
	case !strings.Contains(e.Bench, "=*"):
		return fmt.Errorf("bench %s: expected a key with the value *, such as nodes=*", e.Bench)
	case !measure.HigherIsBetter(e.Unit):
		return fmt.Errorf("unit %s: expected a rate", e.Unit)
	case e.Limit.Op == "":
		return fmt.Errorf("no limit: expected one such as \">= 0.9\"")
	case e.Law != LawEfficiency && e.Law != LawLoss && e.Law != lawGain:
		return fmt.Errorf("law %q: expected efficiency, loss or gain", e.Law)
	case e.From < 1 || e.To <= e.From:
		return fmt.Errorf("from %d to %d: expected two growing numbers of at least 1", e.From, e.To)
	case e.Limit.isUpperBound() != (e.Law == LawLoss):
		return fmt.Errorf("limit %s: expected >= of an efficiency and < of a loss", e.Limit.Text)
	}
	return nil
}
