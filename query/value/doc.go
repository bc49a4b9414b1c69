// Package value implements SQL values: types, text format, comparison, casts and arithmetic.
//
// It is not meant for applications, and can change in any release.
//
// Results are the same as in PostgreSQL, down to the digits of a quotient, so that tests can compare the two. The
// differences are:
//
//   - Timestamps end with the year 294246, not 294276. Dates and timestamps are written in ISO 8601, those with a time
//     zone in UTC, except by AppendIn and a [Locale].
//   - Trailing blanks of a char(n) are not stored. A cast to a [Char] of the same length restores them.
//   - Text is compared by its bytes, as with the collation "C".
//
// # Numerics
//
// A numeric of up to 38 digits is a [Decimal], whose sums and products do not allocate. Any other numeric, including NaN and the
// infinities, is wide: it is kept as text, and computed with arbitrary precision.
//
// # Concurrency
//
// Values are immutable and safe for concurrent use.
package value
