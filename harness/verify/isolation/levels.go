package isolation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Level is an isolation level. Each forbids what the weaker ones before it forbid.
type Level uint8

// The levels.
const (
	ReadCommitted Level = iota
	Snapshot
	Serializable
	StrictSerializable
)

func (l Level) String() string {
	return [...]string{"read committed", "snapshot", "serializable", "strict serializable"}[l]
}

// A Name is the name of an anomaly.
type Name string

// The anomalies. Those that are cycles also exist with the suffix -realtime.
const (
	GarbageRead       Name = "garbage-read"
	DuplicateElements Name = "duplicate-elements"
	IncompatibleOrder Name = "incompatible-order"
	Internal          Name = "internal"
	G0                Name = "G0"
	G1a               Name = "G1a"
	G1b               Name = "G1b"
	G1c               Name = "G1c"
	LostWrite         Name = "lost-write"
	LostUpdate        Name = "lost-update"
	GSingle           Name = "G-single"
	GNonadjacent      Name = "G-nonadjacent"
	G2Item            Name = "G2-item"
)

const realtime = "-realtime"

// Realtime returns n with the suffix -realtime, the name for a cycle that needs the real-time order.
func (n Name) Realtime() Name { return n + realtime }

// Breaks returns the weakest level that forbids the anomaly.
func (n Name) Breaks() Level {
	if strings.HasSuffix(string(n), realtime) {
		return StrictSerializable
	}
	switch n {
	case LostUpdate, GSingle, GNonadjacent:
		return Snapshot
	case G2Item:
		return Serializable
	}
	return ReadCommitted
}

// A Step is an edge of a cycle, from one transaction to the next.
type Step struct {
	Txn  int    // number of the transaction in the history
	Kind string // ww, wr, rw, rt
	Key  string // empty for rt
}

// An Anomaly is a behaviour that some isolation level forbids.
type Anomaly struct {
	Name Name
	// Txn and Why describe an anomaly of one transaction, Cycle one of several. The last step
	// of Cycle leads back to the first transaction.
	Txn   int
	Why   string
	Cycle []Step
}

func (a Anomaly) String() string {
	if len(a.Cycle) == 0 {
		return fmt.Sprintf("%s: T%d %s", a.Name, a.Txn, a.Why)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s:", a.Name)
	head, tail := headAndTail(len(a.Cycle))
	for i := 0; i < len(a.Cycle); i++ {
		if i == head {
			fmt.Fprintf(&b, " ... %d more ...", tail-head)
			i = tail
		}
		s := &a.Cycle[i]
		fmt.Fprintf(&b, " T%d -%s", s.Txn, s.Kind)
		if s.Key != "" {
			fmt.Fprintf(&b, "(%s)", s.Key)
		}
		b.WriteString("->")
	}
	fmt.Fprintf(&b, " T%d", a.Cycle[0].Txn)
	return b.String()
}

// A Report is the result of Check.
type Report struct {
	Level     Level
	Txns      int // committed transactions
	Ops       int // their operations
	Edges     int
	Anomalies []Anomaly // including those that the level allows
	// More counts the anomalies that are not in Anomalies, which has the first maxOfName of
	// each name.
	More map[Name]int
}

// maxOfName is how many anomalies of one name a report has.
const maxOfName = 8

// admit reports whether the report can take another anomaly with a name. If not, it counts it in
// More.
func (r *Report) admit(name Name) bool {
	same := 0
	for i := range r.Anomalies {
		if r.Anomalies[i].Name == name {
			same++
		}
	}
	if same < maxOfName {
		return true
	}
	if r.More == nil {
		r.More = map[Name]int{}
	}
	r.More[name]++
	return false
}

// Violations returns the anomalies that the level forbids.
func (r *Report) Violations() []Anomaly {
	return slices.DeleteFunc(slices.Clone(r.Anomalies), func(a Anomaly) bool { return a.Name.Breaks() > r.Level })
}

// Err returns an error with the violations, nil if there are none. The text is at most a page
// long.
func (r *Report) Err() error {
	list := r.Violations()
	if len(list) == 0 {
		return nil
	}
	var b strings.Builder
	for _, a := range list {
		b.WriteString("\n\t" + a.String())
	}
	found := len(list)
	for _, name := range slices.Sorted(maps.Keys(r.More)) {
		if name.Breaks() <= r.Level {
			found += r.More[name]
			fmt.Fprintf(&b, "\n\t%s: %d more", name, r.More[name])
		}
	}
	return fmt.Errorf("isolation: not %v: %d anomalies in %d transactions%s", r.Level, found, r.Txns, b.String())
}
