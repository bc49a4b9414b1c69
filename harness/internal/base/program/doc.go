// Package program records how the running program was invoked, for the commands that help texts and messages suggest.
package program
