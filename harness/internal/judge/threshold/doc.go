// Package threshold implements the --threshold flag: the smallest change that counts, by package, benchmark and unit.
//
// A rule is a percentage, optionally after a selector and "=". The selector has up to three words, separated by
// spaces, which neither benchmark names nor units can contain:
//
//	10%                          everything
//	allocs/op=0%                 a unit
//	Put=20%                      a benchmark; Put/* is a prefix
//	Put allocs/op=0%             a unit of a benchmark
//	./store Put allocs/op=0%     the same in one package
//
// A comma after a percentage begins the next rule. Other commas belong to a name, as does one after a backslash.
//
// # Precedence
//
// A rule that names a benchmark wins over one that names only a package, and that over the others. Among those, a
// rule with a unit wins, then a whole name over a prefix, a longer prefix over a shorter one, a name with its number of
// processors, and a name with its package. Among equal rules, the last one wins.
package threshold
