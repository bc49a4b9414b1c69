// Package rowsource connects the executor with stored rows. Package exec knows neither transactions nor shards.
//
// [Transaction] is the side of the statement's node: it reads through a transaction, takes row locks ([Locks]), and sends fragments to the shards.
// [Programs] is the side of a replica: it runs those fragments on its rows or their columnar mirror. A [Collector] receives the result, in
// memory up to a limit, and beyond it in a temporary file.
package rowsource
