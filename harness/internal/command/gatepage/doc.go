// Package gatepage writes the gate's report as one page, with the flame graphs of its causes.
package gatepage
