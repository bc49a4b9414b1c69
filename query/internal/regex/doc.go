// Package regex matches PostgreSQL's regular expressions.
//
// A pattern is translated to Go's syntax, and to that of regexp2 if it needs what automata cannot do: back references, lookahead and
// lookbehind, and the beginnings and ends of words. Matches are those of PostgreSQL: the longest, or the shortest if the first
// quantifier of the pattern is not greedy, instead of the first in the order of a backtracking search (manual, 9.7.3.5).
//
// # Limits
//
// A search by regexp2 ends after MaxSearch with an error, and takes the first match in backtracking order. A pattern that prefers the
// shortest match uses it too: for several matches if it can match an empty text, and in Regex.AllFrom if it has a constraint
// such as ^. Equivalence classes and collating elements are single characters.
//
// # Concurrency
//
// A Regex is safe for concurrent use.
package regex
