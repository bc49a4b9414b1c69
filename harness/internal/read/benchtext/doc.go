// Package benchtext extracts the output of go test from saved files.
//
// A benchmark's output reaches a reader through shells, logs and mails. Scan undoes their changes and returns plain
// lines, each with its number in the file:
//
//   - encodings: UTF-8 or UTF-16 with a byte-order mark, as PowerShell writes them; any kind of line end
//   - prefixes: timestamps and job names of a log, container names, quotes of a mail, indentation
//   - escape sequences of colours
//   - the events of go test -json, joined to lines again
//   - result lines that a program's own output has split
//
// # Guarantees
//
//   - Plain lines of go test stay unchanged and in order. The output of
//     several sources in one file (packages under -json, containers) is returned one source after the other.
//   - Nothing is dropped that might be a result: lines that Scan cannot join are returned unchanged.
//   - Time grows with the size of the file alone. Memory does not: a text of more than a few megabytes passes through
//     temporary files, which take up to twice its size.
//
// The package only splits the text into lines; golang.org/x/perf/benchfmt
// parses the lines.
package benchtext
