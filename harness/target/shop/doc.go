// Package shop measures SQL over PostgreSQL's protocol, on any server that speaks it. It has queries on the tables of
// a shop, and the transactions of pgbench and sysbench with the time of each stage.
//
// It is not meant for applications, and can change in any release.
//
// A benchmark passes [Measure] the addresses of the system that it has started. If the user names other servers
// (PHANTOM_TARGET), the same cases run there instead, under the same names, so that tools can compare the results.
// The tables then have prefixed names, are created by plain PostgreSQL statements, and are dropped after the last
// case. Those results lack the server's own counters, such as its processor time.
package shop
