// Package listhistory checks the isolation level of an SQL database: clients append to lists and read them in transactions, and
// package isolation searches their history for anomalies and lost writes.
//
// Each list is a text in a row, so a read shows the order of all appends. After some appends the clients switch to new lists, because
// updates of long texts would slow down a long run.
//
// A Recorder is safe for concurrent use. Each client runs one transaction at a time.
package listhistory
