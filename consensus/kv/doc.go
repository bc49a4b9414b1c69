// Package kv is an in-memory ordered key-value store that implements consensus.StateMachine.
//
// It is not meant for applications, and can change in any release.
//
// It holds small replicated states, serves tests and benchmarks, and is a short example of the
// whole StateMachine contract. The state is a copy-on-write B-tree, and a checkpoint file makes it
// durable.
//
// # Commands
//
// A command is a kind and its fields. Encode functions append one to a slice, and ParseOutcome
// decodes its result. All replicas must agree on every command, so a malformed one returns
// ErrCommand as its result and changes nothing; it is not an error of the machine.
//
//	put    | key length | key | value
//	delete | key length | key
//	add    | key length | key | delta, 8 bytes
//	swap   | key length | key | old present | old length | old | value
//	nop    | anything
//
// Lengths are unsigned varints, fixed integers little-endian. A counter is a value of eight bytes.
// With Options.Commands the machine runs other commands, which store their state in its pairs.
//
// # Durability
//
// Flush and Install write the whole state to one file in the machine's directory: they write and
// sync a temporary file, rename it to checkpoint-<index in hex>, sync the directory and only then
// remove older checkpoints. A machine writes nothing before the first Flush or Stage, so that an
// idle one costs neither a file nor a directory. Open loads the newest intact checkpoint. Without
// checkpoints the machine is empty; if all are damaged, Open returns an error that names the newest
// one.
//
// # Format
//
// Checkpoints and snapshots have the same format, see package stream. The payload is
//
//	index | term | rows | pairs             8 bytes each, the latter two are counts
//	key length | key | value length | value rows, then pairs, both ascending by key
//
// # Concurrency
//
// Reads (Get, Scan, Len, SizeBytes, Position, Digest) are safe at any time and see complete batches
// only. The methods of consensus.StateMachine follow its contract; in addition, Flush, Install,
// Destroy and Close wait for each other. No mutex is held during file system operations.
package kv
