// Package differential has only tests. They run random sessions with different settings of the shortcuts and on different clusters, and
// compare all answers. See docs/internals/shortcuts.md.
package differential
