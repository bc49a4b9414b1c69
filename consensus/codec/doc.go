// Package codec encodes and decodes the numbers and strings in messages, commands and
// rows.
//
// It is not meant for applications, and can change in any release.
//
// The Append functions append to a slice. A Reader decodes a slice and reports errors once, from
// End: after malformed input every further value is zero, so that callers need no checks in
// between.
package codec
