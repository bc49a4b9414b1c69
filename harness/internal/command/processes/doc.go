// Package processes measures the processes of a database for phantom validate. It writes benchmark text, which validate judges.
//
// A target is a cluster that it starts, on this machine or on hosts, or a deployment. All get the same SQL load, from shop.load.
//
// Transactions and queries go through SQL, from this process or from generators. Cluster operations and consensus commands run inside the
// nodes, because no client can send them. All of it uses TCP between the nodes, and a log for each.
//
// A short further run of each case finds its account and its CPU profile.
//
// The storage benchmarks start further nodes, and measure what large, aged and idle data costs by the nodes' own metrics.
package processes
