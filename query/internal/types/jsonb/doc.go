// Package jsonb implements the documents of the SQL types json and jsonb.
//
// A json value is stored as its text, which this package validates and searches. A jsonb value is a [Doc]: a binary encoding with
// offsets, so that a member is found without reading the others. Syntax and errors are those of PostgreSQL's parser.
package jsonb
