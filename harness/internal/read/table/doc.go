// Package table reads values over time as spreadsheets, dashboards and monitoring systems export them: delimited text, and the JSON of
// Prometheus and CloudWatch.
//
// Parse finds the separator, the header and the column of times in a text, and leaves the meaning of the other columns to the caller.
// ReadSeries goes on to split a table into series. docs/reference/tools/plan.md lists the accepted forms.
//
// # Promises
//
//   - A spelling is decided by the whole file and not by one cell: 03/04/2026 by the other dates, 1,234 by the other numbers.
//   - A row with a number is read or is an error, unless it is a comment or a total, or stands above the header.
//   - An error about a cell is a *benchtext.Error. It names the line, the value and the expected form.
//   - The result does not depend on the machine's locale or time zone. A time without a zone is UTC.
package table
