// Package isolation decides from the outside which isolation level a history of
// transactions can have had: it looks for the anomalies that Adya (1999) defines the
// levels by, which are cycles of transactions that depend on each other, and reports
// the cycle.
//
// It is not meant for applications, and can change in any release.
//
// # Histories
//
// A [Txn] has the operations of one transaction and their answers. Its operations are on lists, which are
// appended to and read as a whole, or on registers, which are written and read. No value is
// written to a key twice, so each read identifies its writer.
//
// Lists are the most informative: one read gives the order of all earlier appends. The order of a
// register's values comes from [History.Order], for example from the versions in the store.
// Without it, only two things are known: a value that a transaction reads directly precedes the
// one that it writes, and a transaction that reads an unwritten register precedes all that
// write it.
//
// # Dependencies
//
//	ww  one wrote the value right before the other's
//	wr  one wrote what the other read
//	rw  one read the value right before the other's
//	rt  one had ended before the other began
//
// # Anomalies
//
//	garbage-read, duplicate-elements, incompatible-order   no level allows them
//	internal       a transaction does not see its own writes, or before it writes them
//	G0             a cycle of ww
//	G1a            a read of an aborted write, or a version that one made
//	G1b            a read of a value that its writer overwrote itself, or a version of it
//	G1c            a cycle of ww and wr
//	lost-write     committed, and not in the given order
//	lost-update    two read one value of a key, and both wrote the key
//	G-single       a cycle with one rw, or two reads of a key that differ
//	G-nonadjacent  a cycle with several rw, no two of which follow each other
//	G2-item        any other cycle with rw: write skew
//
// The suffix -realtime means that the cycle needs an rt edge. A cycle of only rt edges is
// impossible, as time does not run back. levels.go has what each [Level] forbids. A cycle is
// named after the worst anomaly that it shows. For each name and strongly connected
// component, Check reports one cycle, the shortest through some of the edges.
//
// # Soundness
//
// Every reported anomaly is real, if the history is. But Check can miss anomalies: of values
// that were never read, or whose order is unknown. It does not check predicates.
//
// # Cost
//
// Time and memory grow with the number of operations, and with the lengths of lists
// that were read. Bounds on the search of cycles limit how many are reported, not
// whether any is.
//
// # Concurrency
//
// A History is safe for concurrent use while it is recorded.
package isolation
