// Package plpgsql parses PL/pgSQL functions into trees of statements, with PostgreSQL's own parser. The SQL in them stays
// text.
package plpgsql
