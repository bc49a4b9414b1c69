// Package statistics has the statistics that all commands of the harness share: centers and deviations, Student's distribution,
// autocorrelation, and Wilcoxon's signed-rank test. Its subpackages have the larger methods.
//
// It knows nothing of benchmarks or units, and imports no other package of the module. No function changes its arguments.
package statistics
