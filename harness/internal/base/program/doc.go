// Package program records how the running program was invoked, for the commands that help texts and messages suggest.
//
// Its tests are in package unittests.
package program
