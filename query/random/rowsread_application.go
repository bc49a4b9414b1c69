package random

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
)

// An application generates the tables and statements of RowsRead. Statements are templates, whose placeholders are filled at random:
//
//	{id}        a key that all tables have
//	{org}       one of applicationOrgs values
//	{time}      a time within the range of all tables
//	{a:where}   a condition that few rows of the table with the alias a pass
//	{a:e}       a condition that joins each row of a with few of e
//	{x|y}       one of the alternatives
type application struct{ *rand.Rand }

// applicationRows is the size of each table. A scan of one must be a cliff beside a search that finds dozens of rows.
const applicationRows, applicationOrgs = 20_000, 2_000

// script returns the statements that create and fill the tables.
func (a *application) script() []string {
	table := func(definition, row string) []string {
		name, _, _ := strings.Cut(definition, " ")
		sharding := []string{"", "", "", " shard by range", " shard by hash (id)"}[a.IntN(5)]
		return []string{
			"drop table if exists " + name + " cascade",
			"create table " + definition + sharding,
			fmt.Sprintf("insert into %s select %s from generate_series(1, %d) g", name, row, applicationRows),
		}
	}
	minutes := func(n string) string { return "timestamp '2030-01-01' + " + n + " * interval '1 minute'" }
	shuffled := fmt.Sprintf("(g * 7919 %% %d)", applicationRows)
	list := table("accounts (id int primary key, email text not null, name varchar(40) not null, org int not null, joined timestamp not null, "+
		"banned bool not null, referrer int, tags text[] not null, bio text not null)",
		fmt.Sprintf("g, 'u' || g || '@example.com', 'Name ' || g, g %% %d, %s, g %% 1000 = 0, case when g %% 997 > 0 then 1 + g * 31 %% %d end, "+
			"array['t' || g %% 4000, 'common'], 'b' || g %% 10", applicationOrgs, minutes(shuffled), applicationRows))
	list = append(list, table("events (id bigint primary key, account int not null, kind text not null, at timestamp not null, amount int not null)",
		fmt.Sprintf("g, 1 + g * 13 %% %d, case when g %% 2000 = 0 then 'alert' else 'visit' end, %s, g %% 97", applicationRows/2, minutes("g")))...)
	list = append(list, table("items (id bigint, n int, account int not null, price int not null, primary key (id, n))",
		fmt.Sprintf("(g + 1) / 2, g %% 2, 1 + %s, g %% 89", shuffled))...)
	return append(list,
		"create unique index on accounts (email)", "create index on accounts (lower(name))", "create index on accounts (name text_pattern_ops)",
		"create index on accounts (org, joined)", "create index on accounts (referrer)", "create index on accounts (id) where banned",
		"create index on accounts using gin (tags)",
		"create index on events (account, at)", "create index on events (at)", "create index on events (kind)", "create index on items (account)",
		"create view activity as select account, id, amount from events union all select account, id, price from items",
		"create view totals as select account, count(*) as id, sum(amount) as amount from events group by account",
		"create view purchases as select e.account, e.id, i.price as amount from events e join items i on i.id = e.id",
		"analyze")
}

// applicationConditions has the alternatives for the placeholders of conditions. In those with :where, @ is the alias.
var applicationConditions = map[string][]string{
	"accounts": {
		"@.id = {id}", "@.id in ({id}, {id}, {id})", "@.id = any (array[{id}, {id}])", "@.email = 'u{id}@example.com'",
		"@.email in ('u{id}@example.com', 'u{id}@example.com')", "lower(@.name) = 'name {id}'", "@.name like 'Name {id}0%'",
		"@.name ~ '^Name 1{org}1[0-4]*$'",
		"@.org = {org}", "@.org = {org} and @.joined {<|>=} {time}", "(@.org, @.joined) in (({org}, {time}), ({org}, {time}))",
		"@.referrer is null", "@.referrer = {id}", "@.banned", "@.tags @> array['t{org}']", "@.tags @> array['common', 't{org}']",
		"@.tags && array['t{org}', 't{org}']", "(@.org, @.joined) > (1998, {time})", "(@.org = {org} and @.bio = 'b1' or @.org = {org})",
	},
	"events": {
		"@.id = {id}", "@.id between 5000 and 50{10|20}", "@.id > 19990", "@.account = {id}", "@.account in ({id}, {id}) and @.at > {time}",
		"@.at >= timestamp '2030-01-05' and @.at < timestamp '2030-01-05 00:{05|15}'", "@.kind = 'alert'", "@.at = {time}",
		"(@.account, @.at) <= (3, {time})", "(@.id < 5 or @.id > 19995)",
	},
	"a:b": {
		"b.id = a.referrer", "b.referrer = a.id", "b.id = a.referrer or b.referrer = a.id", "b.id in (a.id + 1, a.referrer)", "b.email = a.email",
		"b.id = any (array[a.org, a.referrer])", "b.org = a.org and b.joined > a.joined", "lower(b.name) = lower(a.name)", "b.tags @> a.tags[1:1]",
		"b.id between a.id and a.id + 2", "b.email = a.email or b.id = a.org",
	},
	"a:e": {
		"e.account = a.id", "e.account = a.id and e.at > a.joined", "e.account = a.id and e.amount > 10", "e.account in (a.id, a.referrer)",
		"e.at >= a.joined and e.at < a.joined + interval '3 minutes'", "e.id = a.id or e.account = a.id", "e.id = a.org",
	},
	"a:v": {"v.account = a.id", "v.account = a.referrer and v.amount > 5"},
	"e:i": {"i.id = e.id", "i.id = e.id and i.n = 1", "i.account = e.account", "(i.id, i.n) = (e.account, 0)"},
}

// applicationStatements all have a total order.
var applicationStatements = []string{
	// Searches.
	"select a.id, a.bio from accounts a where {a:where} order by 1",
	"select e.id, e.amount from events e where {e:where} order by 1",
	"select a.id from accounts a where {a:where} or {a:where} order by 1",
	"select count(*), sum(e.amount) from events e where ({e:where} or {e:where}) and e.amount > 3",
	"select a.id from accounts a where a.id in (select e.account from events e where {e:where}) order by 1",
	"select a.id from accounts a where {a:where} and (a.referrer, a.org) {in|not in} (select b.referrer, b.org from accounts b where b.banned) order by 1",
	"select i.id from items i where (i.id, i.n) in (select e.account, e.amount % 2 from events e where {e:where}) order by 1",
	"select v.id, v.amount from {activity|totals|purchases} v where v.account in ({id}, {id}) order by 1, 2",
	// Joins.
	"select a.id, b.id from accounts a {join|left join} accounts b on {a:b} where {a:where} order by 1, 2",
	"select a.id, e.id, e.amount from accounts a {join|left join} events e on {a:e} where {a:where} order by 1, 2",
	"select a.id from accounts a where {a:where} and {exists|not exists} (select from accounts b where {a:b}) order by 1",
	"select a.id from accounts a where {a:where} and {exists|not exists} (select from events e where {a:e}) order by 1",
	"select a.id from accounts a where {a:where} and {exists|not exists} (select from events e where e.at > a.joined) order by 1",
	"select a.id, v.id, v.amount from accounts a {join|left join} {activity|totals|purchases} v on {a:v} where {a:where} order by 1, 2, 3",
	"select a.id, e.id, i.id, i.n from accounts a join events e on {a:e} {join|left join} items i on {e:i} where {a:where} order by 1, 2, 3, 4",
	"select a.id, e.id, i.id, i.n from events e left join items i on {e:i} join accounts a on e.account = a.id where {a:where} order by 1, 2, 3, 4",
	"select a.id, e.id from events e join accounts a on a.id = e.account where {e:where} order by 1, 2",
	"select v.id, e.id from (values ({id}), ({id})) v (id) left join events e on {e.account = v.id|e.id between v.id and v.id + 3} order by 1, 2",
	// Groups.
	"select a.id, count(e.id), sum(e.amount) from accounts a left join events e on {a:e} where {a:where} group by a.id order by 1",
	"select a.id, (select {count(*)|max(e.amount)} from events e where {a:e}) from accounts a where {a:where} order by 1",
	"select d, count(e.id) from generate_series(timestamp '2030-01-03', '2030-01-03 00:30', '5 minutes') d " +
		"left join events e on e.at >= d and e.at < d + interval '5 minutes' group by d order by d",
	"select e.account, count(*) from events e where {e:where} group by 1 order by 1",
	"select {min|max}(e.at) from events e where {true|e.account = 77|e.at > timestamp '2030-01-04'}",
	// Pages.
	"select e.id from events e where e.id > {id} order by e.id limit 10",
	"select e.id from events e order by {e.id|e.at, e.id|e.at desc, e.id desc|e.id desc} limit 10 offset {0|20}",
	"select a.id from accounts a where (a.org, a.joined) > ({org}, {time}) order by a.org, a.joined limit 10",
	"select a.id from accounts a where (a.org, a.joined) < ({org}, {time}) order by a.org desc, a.joined desc limit 10",
	"select e.id, a.name from events e {join|left join} accounts a on a.id = e.account order by {e.id|e.at desc} limit 10",
	"select a.id, l.id from accounts a, lateral (select e.id from events e where {a:e} order by e.at desc limit 1) l where {a:where} order by 1",
	"select e.account, {count(*)|max(e.amount)} from events e group by 1 order by 1 {asc|desc} limit 10",
	"select distinct on (e.account) e.account, e.at from events e order by e.account, e.at limit 10",
	"select e.id from events e where {e:where} order by {e.id|e.at desc|e.amount, e.id} limit 5",
	"select a.id from accounts a where {a:where} or {a:where} order by {a.id|a.email desc} limit 5",
	"select a.id, e.id from accounts a {join|left join} events e on {a:e} order by a.id, e.id limit 10",
	"select a.id from accounts a where {exists|not exists} (select from events e where e.account = a.id and e.amount > 50) order by 1 limit 10",
	"select v.account, v.id, v.amount from {activity|totals} v where v.account > {id} order by 1, 2, 3 limit 10",
	"select a.id from accounts a where a.name like {'Name 1%' order by a.name|'Name 25%' order by a.id} limit 10",
}

// statement returns a query.
func (a *application) statement() string {
	return a.fill(applicationStatements[a.IntN(len(applicationStatements))])
}

var placeholder = regexp.MustCompile(`\{[^{}]*\}`)

// fill replaces the placeholders of a template.
func (a *application) fill(template string) string {
	oneOf := func(list []string) string { return list[a.IntN(len(list))] }
	return placeholder.ReplaceAllStringFunc(template, func(name string) string {
		name = name[1 : len(name)-1]
		switch alias, isFilter := strings.CutSuffix(name, ":where"); {
		case name == "id":
			return strconv.Itoa(1 + a.IntN(applicationRows/2))
		case name == "org":
			return strconv.Itoa(a.IntN(applicationOrgs))
		case name == "time":
			return fmt.Sprintf("timestamp '2030-01-%02d %02d:%02d'", 1+a.IntN(13), a.IntN(24), a.IntN(60))
		case isFilter:
			table := map[string]string{"a": "accounts", "e": "events"}[alias]
			return a.fill(strings.ReplaceAll(oneOf(applicationConditions[table]), "@.", alias+"."))
		case applicationConditions[name] != nil:
			return "(" + oneOf(applicationConditions[name]) + ")"
		}
		return oneOf(strings.Split(name, "|"))
	})
}
