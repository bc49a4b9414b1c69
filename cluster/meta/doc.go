// Package meta is the replicated state of a cluster: its nodes, its shards, and where their replicas
// should be. It is a pure state machine. Each replica of the meta group applies the same commands in log
// order and reaches the same [State]. Package cluster proposes the commands and acts on the State.
//
// Commands record transitions only: a node joins, starts or is declared dead, a shard is created, a move
// begins or ends. Heartbeats and loads are not replicated; the decisions to split by load are, in a
// [SplitJournal].
//
// # Nodes
//
//	          Start                Declare                Declare
//	joining -------->  live  <---------------> suspect ------------> dead
//	                    ^                                             |
//	                    +------------------ Start, a higher epoch ----+
//
// A node joins once and gets an id. Each of its starts has an epoch, which is its incarnation number. The
// node derives it from its own log and registers it here. An epoch that is not above the last one is
// refused, because the node then runs from a copy of its directory or an old one.
// Dead is final for an epoch. Draining is independent of the condition. Of a removed node only the gap in
// the ids remains.
//
// # Shards
//
// The shard's own log is the source of truth for its span and members. Its leader reports them here with
// [Report]. The State decides what should be: a created shard must exist on the nodes that it names, and a
// [Move] lasts from [Begin] to [End], whichever node carries it out. A shard has at most one move.
//
// A split reserves the new shard's id when it begins. The new shard is recorded once the old one reports
// that its log has applied the split. A merge removes the right one of two neighbours with the report of
// the left one. Until then the right shard is marked, and its only moves are towards the nodes of the left.
//
// The meta group is itself a shard, [MetaShard], without a span.
//
// # Storage
//
// Each record is a key-value pair of a consensus/kv machine, which provides durability and snapshots. The
// State is the decoded form of all records. A record starts with its version, and a machine with a record
// of a later version does not open. The latest changes stay in memory for followers; see [Machine.Since].
//
// # Formats
//
// State.Format is the version of what the cluster's nodes send to each other and store. Each node reports
// at its start which formats its program supports ([Profile]). During a rolling upgrade the cluster keeps
// its format until an operator raises it ([Raise]), which requires that all nodes support the next one.
// Until then every node can go back to the earlier program. Therefore anything new on the wire or on disk
// is used only if State.Format has it:
//
//  1. Raise [Format] by one, once per release that needs it, and describe the new format in
//     docs/reference/formats.md.
//  2. A new command of this package: add its kind to commandFormats. [State.Admits] refuses it in earlier
//     formats, and it is proposed with consensus.Command.Format, at which a replica of an older program
//     stops instead of skipping it.
//  3. A new command of a shard: propose it with consensus.Command.Format as well, and only if State.Format
//     is high enough.
//  4. A new field of a record, row or message: write the earlier version, byte for byte, while State.Format
//     is lower. Read every version that was ever released.
//  5. A new service between nodes: give it a new name, to which older nodes answer
//     transport.ErrNoService, and handle that error.
//  6. Plan fragments need only a description of the previous format; see package query/internal/base/released.
//
// A cluster runs at [MinFormat] or later, so no code asks for an earlier format, except the commands of this package when they replay an
// old log. Package cluster takes an older cluster to the latest format with [Migrate].
//
// # Invariants
//
//  1. The id of a node, shard, replica or move is never given out twice.
//  2. Epochs of a node, and versions and generations of a shard, only grow.
//  3. No two nodes have the same address.
//  4. The spans of shards do not overlap.
//  5. Members of a shard are on distinct nodes, none of them removed.
//  6. A shard has at most one move. A shard that is being merged is named by the move of its left neighbour.
//  7. The format only grows, and every node with replicas supports it.
//
// # Concurrency
//
// A State is immutable. A Machine follows the contract of consensus.StateMachine; its methods State and
// Since are safe for concurrent use.
package meta
