// Package cursor implements the cursors of DECLARE: FETCH, MOVE, WITH HOLD and WHERE CURRENT OF.
//
// [Rows] resume a suspended query when a cursor, a portal or a loop needs more rows. A [Cursor] that can scroll keeps the rows that it has
// passed, in memory or in a temporary file. A [Set] holds the cursors of one session, and closes them when their transaction or savepoint
// ends.
package cursor
