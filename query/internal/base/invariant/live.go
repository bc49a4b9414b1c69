//go:build race || seeded || shortcuts

package invariant

import "github.com/phantomdb/phantomdb/txn/shortcuts"

// See fixed.go.
var (
	Enabled = shortcuts.Asserts
	Audits  = shortcuts.Audits.Load
	Always  = shortcuts.Always
)
