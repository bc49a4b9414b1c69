// Package exposition writes metrics as Prometheus reads them: its text format, version 0.0.4,
// which every scraper accepts.
//
// It does not use the client library, which would add five megabytes, five milliseconds of
// start time and a global registry to every test binary of this project. The text format needs
// one rule of escaping and no negotiation. Tests read it with the parser of that library.
package exposition
