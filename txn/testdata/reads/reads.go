// Package reads shows the reads of storage to the tests of other layers. It is below testdata, so that it can import this
// layer's internal package without being part of the API.
package reads

import "github.com/phantomdb/phantomdb/txn/internal/stats"

// Total is stats.TotalReads. It counts for the whole process, so a test that judges it must not be parallel.
func Total() stats.Reads { return stats.TotalReads() }

// Observers is stats.TotalObservers.
func Observers() int64 { return stats.TotalObservers() }
