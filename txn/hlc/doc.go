// Package hlc provides timestamps. A [Clock] is a hybrid logical clock (Kulkarni et al., 2014): it
// follows the node's wall clock, is strictly monotonic, and advances to every timestamp that the
// node receives. An event that happened before another one, as far as messages show, thus has
// the lower timestamp, whatever the wall clocks show.
//
// It is not meant for applications, and can change in any release.
//
// # Clock offset bound
//
// A reader treats versions up to the offset bound above its read timestamp as possibly earlier (the
// uncertainty interval). That is correct only while no two clocks differ by more than the bound, so
// the bound is enforced:
//
//   - [Clock.Observe] rejects a timestamp that is further ahead of the wall clock than the bound.
//     Otherwise one wrong clock would advance the clocks of all nodes.
//   - [Offsets] estimates the clock offsets of other nodes from round trips. A node whose clock is
//     more than four fifths of the bound away from those of a majority fences itself, before it
//     exceeds the bound.
//
// Beyond the bound transactions lose the order of real time, but remain serializable.
//
// # Timestamp oracle
//
// An [Oracle] is a single source of timestamps for all nodes. It hands out timestamps from a window
// that it has reserved durably, so that no later oracle repeats them, and under a lease, so that no
// other oracle has already handed out higher ones. An [OracleClient] requests them in batches. An
// oracle needs no offset bound, and costs a round trip per batch. Both clock and client are a
// [Source].
package hlc
