//go:build !(linux || darwin || freebsd || netbsd || openbsd || dragonfly || windows)

package measure

import "time"

// CPU returns false: this platform does not provide the processor time of a process.
func CPU() (user, system time.Duration, ok bool) { return 0, 0, false }
