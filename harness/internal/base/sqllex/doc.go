// Package sqllex divides SQL into lexemes as PostgreSQL does with standard_conforming_strings. It is the harness's only lexer of SQL:
// whatever hides values or looks for a statement must agree with the server on where strings and comments end.
package sqllex
