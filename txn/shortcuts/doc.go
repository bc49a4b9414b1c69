// Package shortcuts has the table of the fast paths of transactions and queries. It gives each a switch,
// adjustable limits and a counter, and controls the assertions. No setting may change an answer: see docs/internals/shortcuts.md.
//
// It is not meant for applications, and can change in any release.
//
// The package is empty except under the build tags race, seeded and shortcuts. The database uses it through the internal packages
// shortcut and invariant of each layer, which have only constants in other builds.
//
// The controls are safe for concurrent use, and apply to the whole process. A setting can change between any two calls. So a shortcut
// asks for its switch once for each decision, and keeps its cache up to date while it is off.
package shortcuts
