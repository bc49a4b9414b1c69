// Package flamegraph draws flame graphs: of one CPU profile by [Single], and differential ones of two profiles by [Compare].
//
// A differential graph draws one call tree twice, with callers above their callees. The upper panel has the widths of the head. The lower panel has
// the widths of the base, and so shows the calls that the head no longer makes. A frame has the same colour in both panels: red if it
// costs more in the head, blue if it costs less, and grey if the difference is within the sampling error. Costs include the callees.
//
// A panel has at most 1,500 frames in 100 rows, and says how many frames it leaves out. Equal profiles give equal bytes. A script zooms
// on a click; all else works without scripts.
package flamegraph
