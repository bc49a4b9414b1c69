//go:build !(linux || darwin || freebsd || netbsd || openbsd || dragonfly)

package measure

// platformSources returns nil: this platform has no counters of its own.
func platformSources() []source { return nil }
