// Package loadresult has what a load has measured, and its verdict.
//
// A Result is plain data. It can be encoded for another process, and the results of generators that ran at the same time can be added.
// Result.JudgeRow judges one measurement, and Result.Verdict derives the headline and the exit status from the rows and checks. Neither is
// stored, so both are right for a sum too.
package loadresult
