// Package overlay generates the build overlay under which Go's scheduler follows a seed.
//
// It reads the sources of the installed toolchain, finds each place to change by its syntax tree, and writes changed copies
// for go build -overlay. The repository has only the edits and the added files. A program that is built with the overlay
// needs GOMAXPROCS=1, and has fixed hash keys, so it must never be released.
//
// After runtime.StartSeeded one goroutine of a testing/synctest bubble has the turn. It keeps the turn until it waits, yields
// or exits: preemption, garbage collection and cgo calls do not end it. The seed chooses the next one, and also the cases of
// select, the order of equal timers and of maps, and the numbers of math/rand/v2.
package overlay
