package harness

import "github.com/phantomdb/phantomdb/harness/artifact"

// hasDataFlush is true: flush is fdatasync, which differs from Sync.
const hasDataFlush = true

func describeMachine(e *artifact.Environment) { describeLinux(e, "/") }
