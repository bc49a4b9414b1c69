// Package workload reads workloads: text files with tables, the rows in them, transactions, loads, service levels and checks. The
// standard ones are files of this package.
//
//	Orders of a shop.                      the first line says what it is
//
//	[define]                               variables for all that follows; :scale is 1 unless the user says otherwise
//	\set customers 1000 * :scale
//
//	[setup]                                statements that make the tables
//	create table shop_customer (id int primary key, name text, orders int);
//
//	[rows shop_customer :customers]        how its rows are made, for :i from 1 on: see pgbench.ParseRows
//	\letters name 5 20
//	:i | :name | 0
//
//	[rows shop_order 0]                    a table that begins empty: only tables with such a part are dropped
//	null
//
//	[finish]                               statements after the rows are there: indexes, foreign keys
//
//	[start]                                before each run; its variables are those of all clients
//	select count(*) as found from shop_customer \gset
//
//	[script order]                         a transaction in the language of pgbench
//	\set id random(1, :customers)
//	update shop_customer set orders = orders + 1 where id = :id;
//
//	[mix]                                  the weights of scripts; [mix NAME] is one to choose
//	order 90
//
//	[terminals 10 * :scale]                the mix "terminals": so many users set the pace; :terminal is 1, 2, ... in their scripts
//	order 90 18s 12s                       a weight, a keying time and a mean think time; the file's first script is counted per minute
//	order p90 < 5s                         a level of this mix only
//
//	[phases]                               loads that follow each other, unless the user asks for another one
//	warm    30s 200                        a phase called warm is not measured
//	morning 5m  200..1000                  a ramp; 200,500,1000 are steps
//	rush    2m  spike:500..5000
//	night   5m  50 with backup,analyze     and faults or jobs in it
//
//	[levels]                               a service level a line
//	p99 < 20ms
//	rush: p99 < 200ms                      in place of the one above
//
//	[checks]                               a check a line
//	order = select sum(orders) from shop_customer
//
// A table with [rows] that [setup] makes gets a line in its comment, such as "made by phantom load shop". Only tables with that line are
// dropped, and [setup] does not run while one of these names belongs to another table. Without [setup], empty tables are filled, and never dropped.
//
// After an interrupt, [setup] or [finish] runs again from its top, and statements that fail with "already exists" are skipped. Its other
// statements must be safe to repeat.
package workload
