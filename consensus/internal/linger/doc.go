// Package linger lets a batch grow before the system call that ends it, at little cost to an idle machine.
//
// A sync or a send costs about the same for one command as for ten. A delay by a timer would pay on a busy machine, but add latency on
// an idle one. Yielding the CPU takes only as long as other threads have work, and these are often the ones that add to the batch.
package linger
