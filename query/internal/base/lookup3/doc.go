// Package lookup3 is PostgreSQL's hash function on a little-endian machine: Bob Jenkins's lookup3, which is in the public domain, with
// another initial state.
package lookup3
