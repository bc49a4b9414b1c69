// Package slowtest keeps slow tests and long random rounds out of a plain go test.
//
// It is not meant for applications, and can change in any release.
//
// A test runs in full whenever -run selects it, so go test -run . ./... runs everything. The script .ci/slow, a step of
// .ci/run, finds the tests that call [Mark] in the sources and runs only them, in their short form. The nightly job
// passes -run, and so runs all [Rounds], and the tests that call [MarkLong].
package slowtest
