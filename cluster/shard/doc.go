// Package shard implements the replicated state machine of a shard: a [Store] of the layer above,
// behind a fence that knows the shard's span.
//
// It is not meant for applications, and can change in any release.
//
// The shard's own log is the source of truth for its span. A change of the span is a command in that
// log, a [Control], and increments the shard's generation. Every other command names the generation it
// was proposed for, and the fence rejects it if the shard has another one. The proposer then knows that
// the command was not applied, and learns the current span.
//
// # Split
//
// A Split is the only command of its log entry. Each replica that applies it narrows its span and keeps
// the right half as a pending split: the store still holds that data, above the end of the span, and the
// node creates its replica of the new shard from it. Span and pending split are stored atomically, and a
// machine opened after a crash offers the pending splits again. The store drops the data once the new
// shard has committed an entry, because a majority of its replicas then has its initial state. A store that
// can share its data with the new replica copies none, and only gives up its claim then.
//
// # Merge
//
// Freeze is the last command that the right neighbour accepts. Once all its replicas have applied it,
// Subsume in the left shard's log takes the data from the right shard's replica on the same node. That
// replica must exist until the left one is durable beyond Subsume; its header names the shard and the
// move that it waits for.
//
// A merge is given up by a Fence in the left shard's log, after which no earlier Subsume takes effect,
// and only then by a Thaw of the right shard. A Fence whose move was already carried out is rejected,
// even if it would lead to the current generation. Client sessions with the right shard end at the merge.
//
// # Reads
//
// A read from the store is valid if [Machine.Header] is the same before and after it, contains the key,
// and is not frozen.
//
// # Concurrency
//
// A Machine follows the contract of consensus.StateMachine. Header may be called at any time.
package shard
