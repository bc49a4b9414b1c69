// Package textfmt formats text for people: counts with their nouns, numbers without exponents, and untrusted text, such as
// benchmark names, commit messages and errors, for GitHub's Markdown.
package textfmt
