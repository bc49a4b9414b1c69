//go:build !linux

package linger

import "time"

// yieldThread does nothing: its effect is only measured on Linux.
func yieldThread() {}

func processCPUTime() time.Duration { return 0 }
