// Package bisect has the command bisect, which finds the commits that made benchmarks worse.
//
// It compares the ends of a range of commits, and hands each quantity that may have regressed to package bisectsearch, for which it builds and
// measures commits. It stores every measurement, so the same command resumes a search.
package bisect
