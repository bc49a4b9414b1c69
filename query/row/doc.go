// Package row encodes SQL values: in keys, so that the byte order is the order of the
// values, and in rows.
//
// It is not meant for applications, and can change in any release.
//
// # Keys
//
// The encodings of the columns are concatenated. No encoding is a prefix of another one, so rows with equal first
// columns are adjacent. Nulls sort last.
//
//	integer, boolean, date, timestamp 0x80 + n | the n significant bytes, big endian
//	  below zero                      0x7f - n | n bytes of the two's complement
//	numeric                           0x80: zero; 0x81 | exponent | digits in pairs, from 1 | 0
//	  below zero                      0x7f | the same, complemented
//	  exponent                        0x80 + e; beyond one byte 0 or 0xff | 4 bytes of 2^31 + e
//	  -Infinity, Infinity, NaN        0x7e, 0x82, 0x83
//	double precision                  1 | 8 bytes, complemented below zero
//	text, bytea and others            1 | bytes, with 0 escaped as 0 0xff | 0 1
//	uuid                              1 | 16 bytes
//	null                              0xff
//
// Equal values have the same key. So the key of a numeric has no trailing zeros, and that of -0 is 0: a
// row that needs these details stores the value as well.
//
// # Rows
//
// A row begins with its number of columns: columns that were added to the table later are missing. A bitmap of nulls
// and the other values follow. A large text or bytea is stored outside of the row, which has a reference (Large): 1
// << 40 in place of the length, and then
//
//	16 bytes of ID | 8 bytes of length | 4 bytes of CRC-32C, little endian
//
// If the value is attached to the row, a mark replaces the last 4 bytes of the length.
//
// A numeric is twice its scale | varint of the coefficient, or twice its scale + 1 | 16 bytes. A wide one is
//
//	1 | 8 bytes of length | 8 bytes of -2^63, little endian | its text
package row
