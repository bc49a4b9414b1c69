// Package drift finds metrics that grow steadily during a long run, such as memory leaks and increasing latencies.
package drift
