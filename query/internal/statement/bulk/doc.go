// Package bulk writes many rows faster than one transaction can: for COPY, large INSERTs, index builds and new primary keys.
//
// A [BlockWriter] sorts key-value pairs into blocks, and writes several blocks at a time in transactions of their own. A [Writer] encodes
// rows for it.
//
// A [Load] makes this atomic for an empty table: it writes under a table ID that no query reads, and then replaces the table in one schema
// change. If its node dies, the load expires, and a sweep removes its rows. [Pending] keeps the loads of a transaction block until COMMIT.
// [LoadNew] fills a table that a transaction has just created, and [FillIndex] such an index.
package bulk
