// Package benchio has the input and output that the benchmark commands share: it reads result files and prints their problems, writes
// reports atomically, and shortens the names of packages and commits.
package benchio
