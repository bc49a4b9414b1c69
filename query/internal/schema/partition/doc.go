// Package partition has the bounds of partitions, and finds the partitions for a key or a range of keys.
//
// A row belongs to the same partition as in PostgreSQL, also by its hash: a dump names the partition of each row.
package partition
