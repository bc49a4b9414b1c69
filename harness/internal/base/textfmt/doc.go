// Package textfmt formats text for people: counts with their nouns, numbers without exponents, and words for a shell.
package textfmt
