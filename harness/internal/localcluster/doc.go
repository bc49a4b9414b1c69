// Package localcluster runs a cluster of phantom serve processes on this machine and injects faults into it, for phantom load,
// phantom versus, phantom tune and the end-to-end tests. It needs the signals of Unix.
package localcluster
