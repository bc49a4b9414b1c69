// Package unittests has only tests: those of the small packages of the transaction layer. A test binary for each of them would take far
// longer to link than to run.
//
// The name of a file begins with the name of the package that it tests, which is how .ci/check/mutate finds the tests of a package. They
// use only its exported API.
package unittests
