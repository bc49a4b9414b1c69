// Package serverlog reads the statements of clients in logs that PostgreSQL 15 and later write with
//
//	log_destination = jsonlog # or csvlog, which older versions have too
//	logging_collector = on
//	log_statement = all
//
// It also reads what phantom serve logs with log_min_duration_statement.
//
// A log may be compressed with gzip, saved as UTF-16, or reformatted by jq. Malformed records are counted, and are not an error: a
// log ends in the middle of a record when the disk is full or the server crashes.
package serverlog
