package parse

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOtherDatabase(t *testing.T) {
	for sql, want := range map[string]string{
		"select * from t": "",
		"select a.b, c.d from a.b, c.d where a.x = 1.5 and b.y":   "",
		"select * from shop.public.t":                             "",
		"select * from other.public.t":                            "other",
		"select 1 where exists (select from t, other . public.t)": "other",
		`insert into "the other".public.t select 1`:               "the other",
		`select * from other."a b".t`:                             "other",
		"update other.public.t set a = 1":                         "other",
		"truncate shop.public.t, other.public.t":                  "other",
		"drop trigger x on public.t":                              "",
		"drop trigger x on other.public.t":                        "other",
		"comment on column public.t.a is 'x'":                     "",
		"comment on column other.public.t.a is 'x'":               "other",
		"create sequence s owned by public.t.a":                   "",
		"create sequence s owned by other.public.t.a":             "other",
		"create function f(public.t.a%type) return public.t.a":    "",
		"drop table shop.public.t, other.public.t":                "other",
		"drop function other.public.f()":                          "other",
		"drop type other.public.e":                                "other",
		"alter type other.public.e add value 'a'":                 "other",
		"alter type other.public.e rename to f":                   "other",
		"create domain other.public.d int":                        "other",
		"select other.public.f()":                                 "other",
		"select 1 operator(other.public.+) 1":                     "other",
	} {
		var s Scanner
		require.NoError(t, s.Scan(sql))
		list, err := Parse(sql)
		require.NoError(t, err)
		found := ""
		if r := CrossDatabaseReference(s.Text(), list[0].Stmt, "shop"); r != nil {
			found = r.Catalogname
		}
		require.Equal(t, want, found, sql)
	}
}
