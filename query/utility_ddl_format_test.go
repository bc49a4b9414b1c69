package query_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// What nodes of format 4 would misread or ignore waits until the format is raised.
func TestDefinitionsWaitForFormat5(t *testing.T) {
	setup := []string{
		"create table t (a int primary key, b text check (b similar to 'a%'))", "create domain d as int",
		"create function f(int, int) returns int language sql as 'select 1'", "create extension if not exists pgcrypto",
	}
	waiting := []string{
		"create extension citext", "create table m (a money)", "alter table t add c interval day", "create view v as select current_time",
		"create domain e as d", "create table ds (a d[])", "create function g(d[]) returns int language sql as 'select 1'",
		"alter table t add check (b similar to b)", "create operator ## (function = f, leftarg = int, rightarg = int)",
		"create aggregate fs(int) (sfunc = f, stype = int)", "create index on t using brin (a)",
	}
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWith(t, 1, 2, func(o *cluster.Options) { o.Format = 4 })
		s := w.engines[0].Session()
		defer s.Close(t.Context())
		for _, sql := range setup {
			play(t, s, []step{{sql, nil}})
		}
		for _, sql := range waiting {
			_, err := s.Run(t.Context(), sql)
			assert.ErrorContains(t, err, "upgrade", sql)
		}
		w.raiseFormat(t, 5)
		for _, sql := range waiting {
			play(t, s, []step{{sql, nil}})
		}
	})
}
