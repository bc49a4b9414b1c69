// Package latencyseries converts latencies to chart data: time series in the columns of package artifact, a
// percentile curve, and the buckets of Prometheus.
package latencyseries
