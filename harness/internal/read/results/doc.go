// Package results reads benchmark text into samples that a program can judge.
//
// The format is that of go.dev/design/14313-benchmark-format, and golang.org/x/perf
// parses it. It may be the output of any Go benchmark, even inside logs or mails, which the internal package
// benchtext unwraps. Reading a file never fails at the first bad line: everything that is wrong is collected as a
// Problem, a sentence with file and line, and the caller decides by its Kind whether to continue.
//
// # Guarantees
//
//   - A line that looks like a result either becomes a sample or a problem.
//   - The results of a run that failed or was truncated count up to that point.
//   - A value keeps the unit that the benchmark printed (avg-ns, not avg-sec), and a Unit line anywhere in the text
//     sets its direction.
//   - A number at the end of a name is that of the processors only if the other names
//     of the run agree.
//   - Samples, rows and problems come in the order of the text, that of several
//     packages under go test -json one package after the other.
//   - Reading streams: memory grows with the results, and not with the text around them. A Set has a Sample for each
//     result, and so refuses a file larger than MaxFileBytes. A Table has little more than the values.
//
// # Concurrency
//
// A Set or a Table does not change once it is read.
package results
