// Package plpgsql parses PL/pgSQL, as the manual of PostgreSQL 15 defines it in chapter 43. Embedded SQL stays text, whose
// syntax is checked, with the scope of variables at its place. Types stay text too: the interpreter resolves them.
//
// The parser of libpg_query is no alternative: its trees say neither which block declares a variable nor which variable
// RETURN names. A tree is immutable, and safe for concurrent use.
package plpgsql
