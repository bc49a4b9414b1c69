// Package benchmode names the modes of package harness. Programs that only pass a mode on import this package, and need not compile harness.
package benchmode
