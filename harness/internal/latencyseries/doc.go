// Package latencyseries converts latencies to chart data: time series in the columns of package artifact, and a
// percentile curve.
package latencyseries
