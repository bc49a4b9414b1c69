// Package sqlmark marks the tables and databases that a tool has made, and drops only those. A name proves nothing, and a row elsewhere
// outlives its object. So the mark is a line in the comment on the object itself.
//
// A tool that is killed between CREATE and [Mark.Set] leaves an object that no later run drops. All statements are simple queries, and
// adapters answer those for tables.
package sqlmark
