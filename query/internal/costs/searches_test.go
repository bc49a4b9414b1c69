package costs_test

// searchSchema adds what searchStatements need to the database of applicationStatements.
const searchSchema = `
	create table posts (id int primary key, author int not null, at int not null, tags int[] not null) with (autovacuum_enabled = off);
	insert into posts select g, g / 5, g, array[g / 4, -1] from generate_series(1, 10000) g;
	create index on posts (author, at);
	create index on posts using gin (tags);
	create view activity as select user_id, id from orders union all select author, id from posts`

// searchStatements find a few rows by each kind of condition that bounds a key, in filters and in joins.
var searchStatements = []struct{ name, sql, want string }{
	{"tuple-in", "select count(*) from posts where (author, at) in ((1, 5), (2, 11), (900, 4502))", "3; SELECT 1"},
	{"keyset-page", "select id from users where (score, id) > (3, 19000) order by score, id limit 2", "19001; 19008; SELECT 2"},
	{"or-indexes", "select count(*) from orders where user_id = 7 or placed in (31, 900) or id = 5", "7; SELECT 1"},
	{"is-null", "select count(*) from nodes where parent is null or parent = 7", "4; SELECT 1"},
	{"tag-search", "select count(*) from posts where tags @> '{-1, 7}'", "4; SELECT 1"},
	{"join-calendar", "select count(o.id) from generate_series(100, 190, 10) g left join orders o on o.placed >= g and o.placed < g + 3", "30; SELECT 1"},
	{"join-or", "select count(*) from nodes n join nodes m on n.id = m.parent or n.parent = m.id where m.id = 500", "5; SELECT 1"},
	{"join-tags", "select count(*) from posts a join posts b on b.tags @> a.tags[1:1] where a.id in (40, 80)", "8; SELECT 1"},
	{"join-union", "select count(*) from users u join activity a on a.user_id = u.id where u.name = 'user77'", "10; SELECT 1"},
	{
		"join-view", "select count(v.id) from users u left join (select user_id, n.id from orders o join nodes n on n.id = o.placed) v on user_id = u.id where u.id < 3",
		"10; SELECT 1",
	},
	{"anti-join-range", "select count(*) from users u where id < 4 and not exists (select from orders where placed between u.id - 4 and u.id - 2)", "2; SELECT 1"},
}

// measureSearches measures searchStatements, after measureApplication.
func (c *testCluster) measureSearches(admin *client) (results []result) {
	c.hold(false)
	admin.do(simple("do $$ begin "+searchSchema+"; end $$", "DO"))
	admin.do(simple("analyze posts", "ANALYZE"))
	c.hold(true)
	for _, s := range searchStatements {
		p := sqlPath{name: s.name, exchanges: func(*client, int) []exchange { return []exchange{simple(s.sql, s.want)} }}
		results = append(results, result{operation: "search/" + s.name, counts: c.measure(p, levels[0], firstID)})
	}
	return results
}
