// Package differential has only tests. They run random sessions with different settings of the shortcuts and on different clusters, and
// compare all answers. See docs/internals/shortcuts.md. The mixed sessions cross DDL, roles and settings, and run on PostgreSQL too. See
// docs/contributing.md.
package differential
