// Package check has the commands that read result files: check, compare, report and bands.
//
// Packages baseline, compare and report decide the verdicts. Only report --verify-advice runs benchmarks.
package check
