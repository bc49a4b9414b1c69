// Package loadoutput shows and stores a load: on the terminal, as benchmark text, JSON, JUnit XML and Prometheus metrics, and on a live page.
//
// All of them implement Output. To add a file format, write a function of the result and add a line to Options.DefineOwn. An output that follows the
// run also has Observe, and a line in Options.List.
package loadoutput
