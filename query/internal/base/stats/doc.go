// Package stats counts the process's work in the SQL layer that storage does not see. The counters are always on.
package stats
