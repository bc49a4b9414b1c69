// Package report is part of phantom report: it presents benchmark results as an HTML file, as
// Markdown for the summary of a CI job, and as JSON.
//
// Build collects the information about a set of benchmark lines in a Model: the verdicts of package baseline, the
// samples of package results, and the distributions and time series of the artifacts, if there are any. The JSON is that
// Model. The page and the Markdown render one document.Document of it, so they always agree. A TrendPage does the same for a history.
//
// # Guarantees
//
//   - The verdict comes first. Missing and invalid measurements, and those of other machines, are reported above all
//     numbers.
//   - The page's first screen has the verdict, the scaling curve and where the time went. Details are folded, and a link
//     opens them. A simulation is labelled as a model.
//   - Each number has its unit, the number of samples, a confidence interval if there are enough of them, and the command
//     that measures it again.
//   - The HTML file needs no network: its content security policy forbids it to load anything. The results, the scaling curve
//     and the flame graphs are readable without scripts. The charts of the artifacts need scripts, and each has a table beside it.
//   - The output is bounded: tables grow with the number of lines, and at most MaxCharts cases have charts, those with a
//     baseline first.
//   - Equal Models result in equal bytes.
//
// # Concurrency
//
// A Model is plain data. Build reads files and keeps none open.
package report
