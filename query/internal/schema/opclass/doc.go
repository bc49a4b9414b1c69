// Package opclass lists PostgreSQL's index methods and operator classes, and maps them to the two structures of indexes.
//
// A method is only a label. An index is inverted if the class of one of its columns is, and otherwise ordered.
package opclass
