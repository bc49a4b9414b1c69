// Package slo parses and judges service levels, for all commands.
//
// A failed operation counts as slower than any limit: a server that refuses its slow requests must not look fast. The one exception is
// [Level.IgnoresFailures], for callers that limit failures separately.
//
// There are three kinds of evidence, and one rule for all of them:
//
//   - [Level.Judge] has a histogram of the latencies.
//   - [Level.JudgeSummary] has the few percentiles of a stored result, which may leave the answer open.
//   - A [Counter] counts operations while they run, and decides when the answer is significant.
package slo
