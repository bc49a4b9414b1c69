package plpgsql_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/mutate"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// FuzzParse parses any text as the body of a function. It must give a body, or an error with an SQLSTATE.
func FuzzParse(f *testing.F) {
	for _, code := range mutate.Corpus(
		`#variable_conflict use_column
		<<top>> declare a constant int not null := 1; b t.c%type; r record; x alias for $1; begin b[1] := a; r.f = 'it''s'; return next b; end top`,
		`declare c cursor (n int) for select n; i int; begin open c(n := 1); fetch next from c into i; close c; for r in c(2) loop end loop; end`,
		`declare i int; begin <<l>> for j in reverse 9..1 by 2 loop exit l when j < 3; end loop; foreach i slice 1 in array $1 loop continue; end loop; end`,
		`declare i int; begin case i when 1, 2 then null; else perform 1; end case; while true loop execute $q$x$q$ into strict i using 1; end loop; end`,
		`declare s text; begin if true then assert false, E'\'' ; elsif false then insert into t values (1) returning a into s; end if; /* /* */ */
		exception when sqlstate '22012' or others then get stacked diagnostics s = message_text; raise notice '%', s using hint = 'x'; end`,
	) {
		f.Add(code)
	}
	f.Fuzz(func(t *testing.T, code string) {
		of, err := plpgsql.Parse(t.Context(), plpgsql.Header{Parameters: []string{""}, Set: true}, code)
		if err == nil {
			require.NotNil(t, of.Body, code)
		} else {
			require.NotEqual(t, sqlstate.InternalError, sqlstate.Of(err), "%q: %v", code, err)
		}
	})
}

func TestParseIsCanceled(t *testing.T) {
	_, err := plpgsql.Parse(interrupt.Expired, plpgsql.Header{}, "begin perform 1; end")
	require.ErrorIs(t, err, context.Canceled)
}
