package harness

import "github.com/phantomdb/phantomdb/harness/artifact"

// hasDataFlush is true: flush is fdatasync, which differs from Sync.
const hasDataFlush = true

// describeMachine fills in the fields of e that describe the machine, from the system files of Linux.
func describeMachine(e *artifact.Environment) { describeLinux(e, "/") }
