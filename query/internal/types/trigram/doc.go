// Package trigram measures the similarity of strings as PostgreSQL's pg_trgm extension does.
//
// A word is a run of letters and digits. Its trigrams are the windows of three characters over the lower-case word, padded with
// two spaces in front and one behind. Hashes and order follow PostgreSQL 15 on x86-64 in the locale C.UTF-8.
package trigram
