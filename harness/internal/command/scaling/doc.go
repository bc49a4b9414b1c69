// Package scaling has the command scale, which measures benchmarks at several sizes and prints the curves that package harness/scale fits.
package scaling
