package plpgsql_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Code that ends anywhere is an error with a code, and neither a panic nor an endless loop.
func TestTruncatedCodeIsAnError(t *testing.T) {
	const code = `#variable_conflict use_column
	<<top>> declare a constant int not null := 1; b t.c%type; "r" record; c cursor (k int) for select k; d alias for $1;
	begin /* x */ b[1] := E'\''; r.f = $q$;$q$; -- y
		for i in reverse 1..2 by 1 loop exit top when i > a; end loop;
		for r in execute 'x' using 1, 2 loop continue; end loop; for x in c(1) loop open c(k := 1); fetch c into b; close c; end loop;
		foreach b slice 1 in array d loop return next 1; end loop; while true loop return query select 1; end loop;
		case a when 1, 2 then perform 1; else assert true, 'x'; end case;
		if true then select 1 into strict b; elsif false then execute 'x' into b using 1; end if;
	exception when sqlstate '22012' or others then get stacked diagnostics b = message_text; raise notice '%', 1 using hint = 'x';
	end`
	h := plpgsql.Header{Parameters: []string{""}, Set: true}
	_, err := plpgsql.Parse(t.Context(), h, code)
	require.NoError(t, err)
	for n := range len(code) {
		_, err := plpgsql.Parse(t.Context(), h, code[:n])
		require.Error(t, err, code[:n])
		require.NotEqual(t, sqlstate.InternalError, sqlstate.Of(err), code[:n])
	}
}
