// Package syntax parses statements within a node's memory limit, and answers questions about their syntax trees that need no
// catalog lookup beyond the search path.
//
// The tree of a statement takes about a hundred times the memory of its query string, and the parser cannot be interrupted. So a long
// string is counted before it is parsed, and a canceled statement does not wait for the parser.
package syntax
