// Package baseline checks benchmark results against written expectations.
//
// There are three kinds. A level is a service level objective in absolute terms (less than 5 ms on average). It
// applies to certain modes, since a quick run measures too little for a verdict. A band is the value and tolerance of
// a counter that does not depend on the machine (messages per operation). A scaling law compares the rows of one
// benchmark over a growing key. Time is never a band: the same code differs by a factor from machine to machine, and
// is compared by benchstat between two runs on one of them.
//
// # Format
//
// A file is text that is reviewed like code. Entries are separated by empty
// lines; a line that begins with # is a comment; an indented line continues the previous one. The first line of an
// entry is its kind and name, the rest are fields:
//
//	level consensus-latency
//	bench: consensus Propose/disk=sync/net=tcp/groups=1/clients=64/size=128
//	unit: avg-ns
//	limit: < 5ms
//	modes: standard
//	reason: higher layers rely on this latency
//
//	band propose-messages
//	bench: consensus Propose/disk=none/net=sim/groups=1/clients=1/size=128
//	unit: msgs/op
//	value: 8
//	allow: 2%
//	runs: 24
//	reason: two appends, two answers, and the commit to both
//
//	scaling linear
//	bench: cluster Scale/nodes=*
//	unit: ops/s
//	law: efficiency
//	from: 3
//	to: 50
//	limit: >= 0.9
//	modes: standard
//	reason: a cluster of 50 does 0.9 of the work of 50 nodes
//
// Bench names a package, by its import path or its folder in this module, and
// a benchmark without the number of processors. The value * of one key stands
// for every value. Numbers may be percentages, and times where the unit is one.
// Least (default 100) is the smallest number of operations of a sample that
// counts. Both scaling laws span the sizes from and to, and points lists the sizes between them that must be
// measured. Known is a weaker limit: while it holds, a miss of the main limit is a known failure and raises no alarm.
// The format is our own because the usual ones either lack comments (JSON) or need a library that is larger than this
// parser.
//
// # Verdicts
//
// Pass and miss need samples. Six or more have a confidence interval; if it contains the limit, the verdict is Noise.
// A band without tolerance must hold for every sample. A counter that is better than its band passes, and is marked as stale. An expectation without results is Missing, which is not a
// pass. So is one with invalid or skipped samples, unless the others miss. Unplanned elections turn a pass into
// Noise. A level is not applicable if there are no results of its modes.
//
// Other programs can only make times and rates worse. So a pass on a busy machine stands, but a miss needs undisturbed
// samples: at least half of a row's samples must lack the unit other-cpu, and those decide. Otherwise the verdict is Busy.
// Too many failed operations are a miss on any machine.
//
// # Concurrency
//
// The package has no shared state.
package baseline
