// Package value implements SQL values: types, text format, comparison, casts and arithmetic.
//
// Results are the same as in PostgreSQL, down to the digits of a quotient, so that tests can compare the two. The
// differences are:
//
//   - A numeric has at most 38 significant digits, and 127 after the decimal point. A result with more is rounded half
//     away from zero. It is out of range if it has more than 38 digits before the point, or would be rounded to zero.
//   - Dates and timestamps have the years 1 to 9999, or are infinite. They are written in ISO 8601,
//     those with a time zone in UTC except by AppendIn.
//   - Trailing blanks of a char(n) are not stored. Package plan restores them where the length is known.
//   - Text is compared by its bytes, as with the collation "C".
//
// # Concurrency
//
// Values are immutable and safe for concurrent use.
package value
