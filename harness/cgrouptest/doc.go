// Package cgrouptest creates control groups of Linux for tests.
//
// It is not meant for applications, and can change in any release.
package cgrouptest
