// Package cli is the framework of the command-line programs: subcommands with their flags and help texts, the
// console, progress, and running the go command.
//
// Standard output carries only the result of a command, so that it can be piped. Progress and remarks go to standard
// error.
package cli
