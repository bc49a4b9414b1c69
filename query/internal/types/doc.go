// Package types is the group of packages that implement SQL's data types, their functions and their syntax. Its center is the public
// package query/value.
//
//	function    the built-in functions, operators and aggregates
//	batch       rows as column vectors
//	numeric     decimal numbers
//	timezone    the IANA time zones
//	jsonb       json and jsonb
//	jsonpath    the path expressions of SQL/JSON
//	regex       regular expressions
//	textsearch  full-text search
//	extension   the list of the extensions that are compiled in
//	hstore      the extension hstore
//	ltree       the extension ltree
//	trigram     the extension pg_trgm
//	fuzzy       the extensions fuzzystrmatch and unaccent
//	plpgsql     parses PL/pgSQL
//
// The public packages query/row and query/parse belong to this group too.
//
// They may import the group base.
package types
