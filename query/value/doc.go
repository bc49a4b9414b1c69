// Package value implements SQL values: types, text format, comparison, casts and arithmetic.
//
// Results are the same as in PostgreSQL, down to the digits of a quotient, so that tests can compare the two. The
// differences are:
//
//   - Dates and timestamps have the years 1 to 9999, or are infinite. They are written in ISO 8601,
//     those with a time zone in UTC except by AppendIn.
//   - Trailing blanks of a char(n) are not stored. Package plan restores them where the length is known.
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
