// Package benchtest has the inputs that the tests of several benchmark commands share.
package benchtest
