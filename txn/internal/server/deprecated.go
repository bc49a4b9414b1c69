package server

import "github.com/phantomdb/phantomdb/txn/hlc"

// Saw is ObserveVersion.
//
// Deprecated: Use ObserveVersion.
func (r *Rows) Saw(ts hlc.Timestamp) { r.ObserveVersion(ts) }

// Place is Replica.
//
// Deprecated: Use Replica.
func (r *Rows) Place() (node uint64, leads bool) { return r.Replica() }
