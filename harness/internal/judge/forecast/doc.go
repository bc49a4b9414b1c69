// Package forecast predicts a metric of a server, such as its load, data size or CPU time, from its history.
//
// Read reads the history, and Regular puts it on a grid. New first takes out what would mislead a trend: peaks that follow a calendar
// (recurring.go), outliers, and level shifts. It adds those back that will go on. For the rest it averages simple rules, such as "as
// yesterday" and "as in the last three weeks, with their drift", weighted by their errors on the series' own past. Such averages beat most
// single models (Makridakis, Spiliotis and Assimakopoulos, "The M4 Competition", 2020).
//
// # Promises
//
//   - The intervals come from the errors of earlier forecasts of the same series, without what New took out.
//   - The highest upper bound up to a step also bounds the peak up to there, spikes included (peaks.go).
//   - A forecast knows daily and weekly cycles, yearly ones of months, and a trend. It does not know holidays.
//   - It reaches at most half the length of the history ahead.
//
// # Concurrency
//
// The functions have no shared state.
package forecast
