//go:build darwin || freebsd || netbsd || openbsd || dragonfly

package measure

// platformSources returns the sources of this platform, other than processor time.
func platformSources() []source { return []source{usageSource{}} }
