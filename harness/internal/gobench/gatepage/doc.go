// Package gatepage writes the gate's report as one page, with the flame graphs of its causes.
//
// Its tests are in package unittests.
package gatepage
