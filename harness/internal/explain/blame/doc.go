// Package blame names the functions and lines that make a benchmark cost more. It combines the difference between two versions
// of the sources with the costs of their lines: instruction counts, or else the samples of a CPU profile.
//
// Functions are found by their lines in the source, so an inlined one is named too. Lines of two versions are matched by their function and
// their text.
package blame
