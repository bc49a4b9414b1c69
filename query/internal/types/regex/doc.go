// Package regex matches PostgreSQL's advanced regular expressions.
//
// A match is chosen as in PostgreSQL (manual, 9.7.3.5), not in the order of a backtracking search. Lazily built deterministic
// automata find the leftmost match, and the longest or shortest one there, as the pattern prefers. The match is then dissected
// from the top down: earlier subexpressions take their preferred length first. This is Henry Spencer's method.
//
// # Limits
//
// An automaton only approximates a back reference, so the dissection can fail and has to backtrack. Some patterns also need a
// new state for each character, or read the rest of the text for each match. Such searches end after MaxSearch with an error.
// Equivalence classes and collating elements are single characters. Basic and extended regular expressions (the options b and e)
// are refused.
//
// # Concurrency
//
// A Regex is safe for concurrent use.
package regex
