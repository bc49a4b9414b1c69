// Package inverted implements the tokens and the search of an inverted index.
//
// An index has one entry for each token of a row: the token, then the row's primary key. The entries of one token are its posting
// list. The [Scheme] of a [Column] extracts the tokens of a value, and translates an operator to a [Query], which combines posting lists.
//
// A search is lossy: it finds all matching rows, and may find others. The caller must recheck the condition on each row.
//
// Tokens are stored. The tokens of a value must never change.
package inverted
