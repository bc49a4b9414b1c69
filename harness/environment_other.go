//go:build !(linux || darwin || windows)

package harness

import "github.com/phantomdb/phantomdb/harness/artifact"

const hasDataFlush = false

// describeMachine does nothing on unsupported platforms.
func describeMachine(*artifact.Environment) {}
