package sqlgate

import (
	"regexp"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/drive/schemadiff"
)

// settingsOfStatements decide only how a statement is resolved, planned and shown, which its runs reveal.
var settingsOfStatements = regexp.MustCompile(`(?i)^(search_path|timezone|\w+style|enable_\w+|\w+_cost|jit\w*|\w+_collapse_limit|effective_\w+|plan_cache_mode|` +
	`default_statistics_target|log_\w+|track_\w+|application_name|\w+\.\w+)$`)

// unseenEffect returns the effect of a change that no run of the workload can show, or "".
func (g *gate) unseenEffect(c schemadiff.Change) string {
	isAdded, isDropped := c.Action == schemadiff.Added, c.Action == schemadiff.Dropped
	switch c.Kind {
	case schemadiff.Policy:
		if isDropped && c.Name == "" {
			return "other roles now see all rows of " + c.Table.Name
		}
	case schemadiff.Grant:
		if isAdded && c.After == "" && c.Table.Name != "" {
			return "all other roles get access to " + c.Table.Name
		}
	case schemadiff.Replication:
		if !isAdded && g.isUsed(c.Table, schemadiff.Writes) {
			return "subscribers may get less of " + c.Table.Name + " than before, and a copy has none"
		}
	case schemadiff.Sequence:
		if left := g.after.catalog.ValuesLeft(c.ID); c.Action == schemadiff.Altered && left < g.before.catalog.ValuesLeft(c.ID)/2 {
			return "it has only " + formatCount(left) + " values left"
		}
	case schemadiff.Setting:
		if !settingsOfStatements.MatchString(c.Name) {
			return "its effect depends on the sessions and the transactions of your application"
		}
	case schemadiff.Role:
		if c.Action == schemadiff.Altered {
			return "its effect depends on the sessions of that role"
		}
	case schemadiff.ForeignKey:
		return g.changedAction(c)
	}
	return ""
}

var deleteAction = regexp.MustCompile(`ON DELETE (CASCADE|SET \w+)`)

// changedAction describes how a dropped or altered foreign key changes the deletes from its parent, or returns "".
func (g *gate) changedAction(c schemadiff.Change) string {
	parent, columns := g.parentOf(c), g.after.columnsIn(schemadiff.Change{ID: c.ID, After: c.Before})
	if len(columns) == 0 || g.isRenamed(c) || !g.isUsed(parent, schemadiff.Deletes) {
		return ""
	}
	action := deleteAction.FindString(c.Before)
	successor := slices.IndexFunc(g.changes, func(other schemadiff.Change) bool {
		return other.Kind == c.Kind && other.Table == c.Table && slices.Equal(g.after.columnsIn(other), columns)
	})
	switch {
	case successor < 0 && action != "":
		return "a delete from " + parent.Name + " now leaves its rows of " + c.Table.Name + " behind, and no run shows whether your application minds"
	case successor >= 0 && deleteAction.FindString(g.changes[successor].After) != action:
		return "a delete from " + parent.Name + " now has another action on " + c.Table.Name + ", and no run shows whether your application minds"
	}
	return ""
}
