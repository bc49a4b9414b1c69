// Package testbed runs a cluster of phantom serve processes through agents, on this machine or on others, and injects faults into it. It
// serves phantom load, versus, tune and validate, and the end-to-end tests.
package testbed
