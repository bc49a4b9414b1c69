package catalog

import (
	"slices"
	"strings"
)

// A Trigger runs a function when a statement changes rows of its table.
type Trigger struct {
	Name string
	// Function is the Key of the function.
	Function string
	// Arguments are those of EXECUTE FUNCTION, for TG_ARGV.
	Arguments []string `json:",omitempty"`
	// Before says that it runs before the change and not after it, and EachRow that it runs for each row and not once.
	Before  bool `json:",omitempty"`
	EachRow bool `json:",omitempty"`
	// Events are the statements for which it runs.
	Events []Event
	// Columns are those of UPDATE OF. If there are any, an UPDATE must set one of them to fire the trigger.
	Columns []int `json:",omitempty"`
	// Condition is the WHEN clause as SQL, empty if there is none.
	Condition string `json:",omitempty"`
	// OldTable and NewTable are the names of REFERENCING, by which an AFTER trigger reads all rows that its statement has changed.
	OldTable string `json:",omitempty"`
	NewTable string `json:",omitempty"`
	Disabled bool   `json:",omitempty"`
	// OnReplica says that it fires if session_replication_role is replica, and OnlyReplica only then.
	OnReplica, OnlyReplica bool `json:",omitempty" wire:"optional"`
	// Instead says that it replaces the change of a view's row. Before is then set too.
	Instead bool `json:",omitempty" wire:"optional"`
	// Constraint is set by CREATE CONSTRAINT TRIGGER. The other two are as for a ForeignKey.
	Constraint, Deferrable, Deferred bool `json:",omitempty" wire:"optional"`
	triggerLink

	Comment string `json:",omitempty"`
}

// An Event is a statement that changes rows, as TG_OP has it.
type Event string

// The events.
const (
	Insert   Event = "INSERT"
	Update   Event = "UPDATE"
	Delete   Event = "DELETE"
	Truncate Event = "TRUNCATE"
)

// TriggersFor returns the triggers of an event in the order in which they run. sets are the columns that an UPDATE sets.
func (t *Table) TriggersFor(e Event, before, eachRow bool, sets []int) (list []*Trigger) {
	for i := range t.Triggers {
		g := &t.Triggers[i]
		if g.Disabled || g.Before != before || g.EachRow != eachRow || !slices.Contains(g.Events, e) {
			continue
		}
		if e != Update || len(g.Columns) == 0 || slices.ContainsFunc(g.Columns, func(c int) bool { return slices.Contains(sets, c) }) {
			list = append(list, g)
		}
	}
	slices.SortFunc(list, func(a, b *Trigger) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Trigger returns the position in Triggers of the named trigger, -1 if there is none.
func (t *Table) Trigger(name string) int {
	return slices.IndexFunc(t.Triggers, func(g Trigger) bool { return g.Name == name })
}

// Timing returns BEFORE, AFTER or INSTEAD OF.
func (g *Trigger) Timing() string {
	switch {
	case g.Instead:
		return "INSTEAD OF"
	case g.Before:
		return "BEFORE"
	}
	return "AFTER"
}
