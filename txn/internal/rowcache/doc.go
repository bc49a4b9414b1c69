// Package rowcache is a bounded, ordered cache of the newest version of keys. Its rows live outside Go's heap, so the garbage collector
// neither scans them nor grows the heap in proportion to them.
//
// # Layout
//
// A [Cache] has the pages of a node, and each store has a [Tree] of leaves, one page each. A leaf has the sorted entries of a range of
// keys. An entry says whether the gap up to the next one is known to be empty. So the tree answers for intervals: an absent key is a gap,
// and a range needs no search of the storage. A gap that continues in the next leaf ends with an entry for that leaf's first key.
//
// When no page is free, the CLOCK algorithm evicts a leaf of any tree. Memory becomes resident only as entries arrive.
//
// # Consistency
//
// A tree never has an older version than its storage, provided that both sides follow these steps:
//
//   - A writer changes the storage first, and then reports each key to [Tree.Write].
//   - A reader that has missed calls [Tree.BeginLoad] first, then reads the storage, and then calls [Load.Commit]. That adds only the keys
//     below the first one that was written meanwhile, because the reader may have seen its old version.
//
// # Read timestamps
//
// A read can leave its timestamp in the cache, and [Tree.LastRead] returns it to writers. Reads of single keys go to a count-min sketch
// (Cormode and Muthukrishnan, 2005) that keeps maxima. A scan leaves its range in the leaves that it passes, and each leaf keeps one range
// that covers all of them. So LastRead can return a later timestamp for a key between two scans of a leaf, or rarely by a collision.
//
// # Concurrency
//
// A Cache and its trees are safe for concurrent use, also with Close. Readers of a tree share its lock.
package rowcache
