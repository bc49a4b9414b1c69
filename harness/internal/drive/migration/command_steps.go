package migration

import (
	"regexp"
	"sync"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// commandFile is the File of a command's steps.
const commandFile = "migrate"

// A stepTable numbers the statements of a command. Those that differ only in their values are one Step, with the text of the first. So
// the runs of a command have equal steps, and a backfill has few.
type stepTable struct {
	mu      sync.Mutex
	byShape map[string]Step
}

var (
	// valueRun matches the values of any number of rows, with their signs and casts.
	valueRun = regexp.MustCompile(`(?i)[-( ]*(?:(?:\?|\b(?:null|true|false|default)\b)(?:::\w+|[-(), ])*)+`)
	// generatedName matches a name with a counter or the ID of a thread, as drivers give them to savepoints and cursors.
	generatedName = regexp.MustCompile(`\w*\d\w*`)
)

func shapeOf(p pgbench.Part) string {
	if p.FirstWord == "do" { // its string is no value
		return p.Text
	}
	shape := statementtimes.Normalize(sqllex.WithoutValues(p.Text))
	switch p.FirstWord {
	case "insert", "update", "delete", "merge", "select", "with":
		return valueRun.ReplaceAllString(shape, "?")
	case "savepoint", "release", "rollback", "declare", "fetch", "move", "close", "deallocate":
		return generatedName.ReplaceAllString(shape, "?")
	}
	return shape
}

func (t *stepTable) intern(p pgbench.Part) Step {
	shape := shapeOf(p)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byShape == nil {
		t.byShape = map[string]Step{}
	}
	if _, isKnown := t.byShape[shape]; !isKnown {
		p.Line = len(t.byShape) + 1
		t.byShape[shape] = Step{Part: p, File: commandFile}
	}
	return t.byShape[shape]
}
