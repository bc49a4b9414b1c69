// Package instructions counts the instructions that a benchmark executes while its timer runs, with valgrind's callgrind.
//
// A count does not depend on the machine's load, so it shows which lines cost more. It is no time: it lacks the kernel, cache misses and
// the price of each instruction. It also omits Go's scheduler, garbage collector and page heap, whose work depends on real time.
//
// The test binary needs a symbol table, and the hooks of package gorunner.
package instructions
