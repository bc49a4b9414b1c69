package storedsql_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
)

// Strings and names that look like a pin are left alone.
func TestStoredSQLOnlyCallsHavePins(t *testing.T) {
	const others = `'"#1".public.f(' || "#1".a || "it's" || E'\\' || "#1".t.a || `
	sql := others + `"#1".public.f("#2"."My ""s"""."f 2"(), public.f())`
	require.Equal(t, []uint32{1, 0}, storedsql.PinsOfCalls(sql, "public", "f"))
	require.True(t, storedsql.CallsByName(sql, "public", "f"))
	require.False(t, storedsql.CallsByName(others+`"#1".public.f(f(), other.f(), public.ff(), 'public.f(')`, "public", "f"))
	require.True(t, storedsql.CallsByName("SELECT f(a) FROM t GROUP BY ROLLUP (a)", "public", "f"))
	require.Equal(t, []uint32{2}, storedsql.PinsOfCalls(sql, `My "s"`, "f 2"))
	require.Equal(t, others+`public.f("My ""s"""."f 2"(), public.f())`, storedsql.WithoutPins(sql))
	require.Equal(t, others+`"#7".public.f("My ""s"""."f 2"(), public.f())`, storedsql.Repin(sql, map[uint32]uint32{1: 7}))
}

func TestStoredSQLMentions(t *testing.T) {
	for name, sql := range map[string]string{
		"t": "FROM public.t", `a"b`: `FROM public."a""b"`, "it's": `'public."it''s"'::regclass`, "täble": `FROM "täble"`, "表": `FROM "表"`, "q": "nextval('Q')",
	} {
		require.True(t, storedsql.Mentions(sql, name), name)
	}
	require.False(t, storedsql.Mentions("SELECT t1, a_t FROM public.tt", "t"))
}
