// Package pgbench reads and runs scripts in the language of PostgreSQL's pgbench, version 15 and later.
//
//	\set id random_zipfian(1, 100000, 1.1)
//	select balance from account where id = :id \gset
//	\if :balance > 0
//	update account set balance = balance - 1 where id = :id;
//	\endif
//
// A Script is parsed once and shared; each Client runs it over its own connection, with its own variables and random
// numbers. With the seed of pgbench's --random-seed the first client sends the same statements, byte by byte, as that of
// pgbench: generators and distributions are the same, and only names of prepared statements differ.
//
// # Beyond pgbench
//
// Scripts of a workload also need texts, loops and other generators of table data:
//
//	\letters NAME LEAST MOST      random letters, as many as the two expressions say
//	\pick NAME INDEX WORD...      the word with an index from 0 on
//	\sample NAME... (ROW)...      the values of a random row, such as (7, 'paid', null)
//	\date NAME DAYS               the date so many days after 1970-01-01
//	\time NAME SECONDS            the moment so many seconds after it
//	\text NAME ANYTHING :ID       a text with variables in it, to the end of the line
//	\repeat NAME TIMES            the commands up to \endrepeat, with the variable 1, 2, ...
//	random_popular(1, n, 0.99)    a Zipfian distribution whose popular numbers lie anywhere
//	random_latest(1, n, 0.99)     one whose popular numbers are the highest
//	random_ycsb(1, n)             YCSB's own "zipfian", which is flatter: its most popular number has 3.8 % whatever n is
//	next_id(), last_id()          1, 2, ... over all clients, and the last one given
//
// # Differences
//
//   - \shell and \setshell are refused: a workload does not run programs.
//   - A retry begins after the script's last commit, not at its top: no transaction is committed twice.
//   - A script may be saved as UTF-8 or UTF-16 with a byte-order mark.
//
// # Concurrency
//
// A Script does not change. A Client belongs to one goroutine.
package pgbench
