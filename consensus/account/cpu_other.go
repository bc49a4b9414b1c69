//go:build !unix

package account

import "time"

// ProcessCPU reports false. Windows counts CPU time in steps of 16 ms, which are too coarse for a statement.
func ProcessCPU() (cpu time.Duration, ok bool) { return 0, false }
