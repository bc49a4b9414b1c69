// Package run has the command run, which runs the benchmarks of the working tree in rounds, shows their progress and saves their output.
package run
