// Package measure holds the instruments of a measured run: the latency
// histogram and its log, the meters of process and machine, and the list of
// units a benchmark line may carry.
//
// It is not meant for applications, and can change in any release.
//
// # Promises
//
// A Histogram keeps three significant digits of every latency from 1 ns to one
// hour, and the exact count, sum, smallest and largest value. Recording
// allocates nothing after the first value. A percentile is stated only when
// enough values exceed it (see Percentiles), because the 99.9th
// percentile of fifty values is the largest of them under another name.
//
// A meter that a platform lacks is absent, never zero: CPU returns ok = false,
// and Meters does not list it. Linux provides most meters, from small files of /proc; other platforms have those of
// the Go runtime and getrusage.
//
// Every unit is declared once, here, with the direction that is better. A line
// that carried an undeclared unit would not be judged.
//
// # Concurrency
//
// A Histogram belongs to one goroutine. A Pool is safe for concurrent use, and
// each Recorder drawn from it belongs to one goroutine.
package measure
