// Package slowtest keeps slow tests that start processes or the go command out of a plain go test.
//
// Such a test runs whenever -run selects it, so go test -run . ./... runs every test. The script .ci/slow, a step of
// .ci/run, finds these tests in the sources and runs only them.
package slowtest
