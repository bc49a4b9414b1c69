// Package mannwhitney implements the two-sided Mann-Whitney U test (1947).
//
// The p-value is twice the smaller tail of the permutation distribution of U, given the ties. That distribution is
// skewed if values are tied and the samples differ in size. golang.org/x/perf/benchmath assumes that it is symmetric,
// and can then return 0 for samples that do not differ significantly.
//
// The p-value is exact for samples of up to 30 values each (50 without ties), and for larger ones if one is small or
// there are few distinct values. Otherwise it is the normal approximation, corrected for ties and continuity.
package mannwhitney
