// Package textfile decodes the text files of users. A file is in UTF-8, unless a byte order mark says that it is in UTF-16. Nothing is
// guessed, and no character but that mark is removed or replaced: it may be in a literal.
package textfile
