// Package bisectsearch finds the commits that made one quantity of one benchmark worse, although measurements are noisy.
//
// Binary search follows one half of a range, so it finds one commit, and one wrong answer misleads it for good. Search
// compares the ends of both halves, and halves every range whose ends differ, as Chromium's Pinpoint does. It always
// works on the range with the largest change, and adds measurements while that range is undecided. So the largest steps
// come first, and a search that is stopped can say where the rest lies. Ranges that became better are halved last: they
// can hide a regression. A step is reported only after fresh pairs have confirmed it.
//
// Times are compared in interleaved pairs. For a counter each commit is run a few times, and these runs serve all of its
// comparisons. A counter that varies by more than the smallest step is compared in pairs too.
//
// A step at a merge is followed into the merged branches. The merge itself gets the part that they do not explain.
//
// Two changes that cancel out are invisible unless a measured commit lies between them.
//
// The package builds and runs nothing; a Lab does. Search is deterministic: a Lab that remembers its answers resumes an
// interrupted search.
package bisectsearch
