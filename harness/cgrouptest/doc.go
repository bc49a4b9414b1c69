// Package cgrouptest creates control groups of Linux for tests.
package cgrouptest
