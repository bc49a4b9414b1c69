// Package histories reads the benchmark histories of other tools, run by run:
//
//   - github-action-benchmark: data.js of its page, or the JSON of external-data-json-path
//   - gobenchdata: benchmarks.json
//   - tables with a time, a commit, and a row for each value or a column for each metric, as Apache Otava has them
//
// Each run becomes benchmark text, as go test printed it before the tool parsed it. It lacks data that the tool did
// not store, such as the processor.
//
// Files may have any encoding and line ends that package benchtext knows.
package histories
