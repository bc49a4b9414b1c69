// Package replay replays the statements of a PostgreSQL log. Each session keeps its order, its pauses and its protocol, and each
// transaction ends as it did in the log.
package replay
