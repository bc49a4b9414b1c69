// Package script runs the SQL scripts of testdata/released. A release and the current version both run it, so it uses
// only what 0.1.0 has.
//
// A statement begins at the start of a line, and continues on indented lines. A line that begins with "--" is a comment.
// "\c NAME" opens a new session in a database; a script starts in the first one.
package script
