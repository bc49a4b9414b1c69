package ddl_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// Indexes and constraints see the rows beyond the first page, whose columns the leaseholder extracts.
func TestDDLSeesLateRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w, other, s := writerAndAdmin(t)
		defer other.Close(t.Context())
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create type mood as enum ('sad', 'glad')", nil},
			{"create table t (id numeric primary key, gone int, n int, c char(6), u uuid, a int[], m mood, big numeric, i interval, f real)", nil},
			{`insert into t select g + 0.50, 0, g, g, md5(g::text)::uuid, array[g], 'glad', 1e50 + g, g * interval '1 day', nullif(g, 900)
				from generate_series(1, 1200) g`, nil},
			{"alter table t drop gone, add later text default 'x'", nil},
			{`alter table t add check (n < 0 or (id::text = n || '.50' and c = n::text and octet_length(c) = 6 and u = md5(n::text)::uuid and a[1] = n
				and m = 'glad' and big - n = 1e50 and i = n * interval '1 day' and (f is null) = (n = 900) and later = 'x') is true)`, nil},
			{"alter table t add check (n <> 1100)", []string{"!23514"}},
			{"create table parent (id int primary key)", nil},
			{"insert into parent select generate_series(1, 1199)", nil},
			{"alter table t add foreign key (n) references parent", []string{"!23503"}},
			{"begin", nil},
			{"update t set n = -1 where id in (1.5, 1100.5)", nil},
			{"create unique index on t (n)", []string{"!23505"}},
			{"rollback", nil},
			{"begin", nil},
			{"delete from t where id = 1100.5", nil},
			{"create unique index on t (n)", nil},
			{"commit", nil},
		})
		requireEntries(t, w, s)
		run(t, s, "create index on t (c, u, a, m, big, i, f, later, (n + 1))")
		run(t, s, "delete from t where n > 800") // leaves an entry that differs from its row's
		requireEntries(t, w, s)
	})
}
