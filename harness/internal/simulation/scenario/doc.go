// Package scenario describes one run of the simulator as data: the configuration of the cluster, its workloads and its
// faults. It draws scenarios from seeds, saves them as JSON, and shrinks those that fail.
package scenario
