package plexec_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestEveryExitClosesItsResults(t *testing.T) {
	for code, want := range map[string]sqlstate.Code{
		"for n in select three() loop exit; end loop":                                                    "",
		"for n in select three() loop return; end loop":                                                  "",
		"<<a>> for n in select three() loop for n in select three() loop continue a; end loop; end loop": "",
		"for n in select three() loop raise 'x'; end loop":                                               sqlstate.RaiseException,
		"for n in select three() loop perform cancel(); end loop":                                        sqlstate.QueryCanceled,
		"for n in select broken() loop end loop":                                                         sqlstate.DivisionByZero,
		"perform broken()":                                                                               sqlstate.DivisionByZero,
		"n := three()":                                                                                   sqlstate.CardinalityViolation,
		"select three()":                                                                                 sqlstate.SyntaxError,
		"open c; fetch c into n":                                                                         "",
		"open c; open c":                                                                                 sqlstate.DuplicateCursor,
		"for r in c loop raise 'x'; end loop":                                                            sqlstate.RaiseException,
		"for i in 1..3 loop declare d cursor for select three(); begin open d; end; end loop": "",
	} {
		err := newHost().do(t, "declare n int; c cursor for select three(); begin "+code+"; end")
		require.Equal(t, want, sqlstate.Of(err), "%s: %v", code, err)
	}
}

func TestHandlerKeepsVariablesAndOlderCursors(t *testing.T) {
	h := newHost()
	err := h.do(t, `
		declare n int; older cursor for select three(); newer cursor for select three();
		begin
			open older;
			begin
				open newer; fetch older into n; perform broken();
			exception when division_by_zero then
				raise notice '%', n;
			end;
			fetch older into n; raise notice '%', n;
			fetch newer into n;
		end`)
	require.Equal(t, sqlstate.InvalidCursorName, sqlstate.Of(err), "%v", err)
	require.Equal(t, []string{"1", "2"}, h.notices)
}

func TestOthersDoesNotCatchErrorsThatEndTransaction(t *testing.T) {
	for _, code := range []sqlstate.Code{sqlstate.SerializationFailure, sqlstate.QueryCanceled, sqlstate.AdminShutdown, sqlstate.AssertFailure} {
		err := newHost().do(t, fmt.Sprintf("begin raise sqlstate '%s'; exception when others then null; end", code))
		require.Equal(t, code, sqlstate.Of(err))
	}
}

func TestHandlerDoesNotRunIfUndoFails(t *testing.T) {
	h := newHost()
	h.undoError = errors.New("the savepoint is gone")
	require.ErrorIs(t, h.do(t, "begin perform broken(); exception when others then raise notice 'handled'; end"), h.undoError)
	require.Empty(t, h.notices)
}

func TestCancellationEndsLoopThatRunsNoSQL(t *testing.T) {
	err := newHost().do(t, "begin for i in 1..cancel() loop end loop; end")
	require.Equal(t, sqlstate.QueryCanceled, sqlstate.Of(err))
}

func TestRangeLoopStopsAtBoundsOfInteger(t *testing.T) {
	h := newHost()
	require.NoError(t, h.do(t, `begin
		for i in 2147483646..2147483647 loop raise notice '%', i; end loop;
		for i in reverse -2147483647..-2147483648 by 2147483647 loop raise notice '%', i; end loop;
	end`))
	require.Equal(t, []string{"2147483646", "2147483647", "-2147483647"}, h.notices)
}

func TestVariablesCountAgainstMemory(t *testing.T) {
	require.NoError(t, newHost().do(t, "declare a text; begin for i in 1..5 loop a := long(); end loop; end"))
	err := newHost().do(t, "declare a text := long(); b text := long(); c text := long(); d text := long(); begin end")
	require.Equal(t, sqlstate.OutOfMemory, sqlstate.Of(err), "%v", err)
}

// load returns a function of one integer n that returns a set of integers.
func load(t *testing.T, h *fakeHost, language, body string) func(n int64, emit func(row []value.Value) error) error {
	t.Helper()
	f := &catalog.Function{
		Name: "f", Args: []catalog.Argument{{Name: "n", Type: int4, SQL: "integer"}}, Result: int4, Set: true,
		Language: language, Body: body, Volatility: "stable",
	}
	p, err := plexec.Load(h, &catalog.Schema{}, f, new(plexec.NewCache(&h.runner)))
	require.NoError(t, err)
	call := &function.UserCall{Parameters: []value.Type{int4}, Columns: []value.Type{int4}, Rows: true}
	return func(n int64, emit func(row []value.Value) error) error {
		return p.Call(t.Context(), call, []value.Value{int4Of(n)}, emit)
	}
}

func TestCallsShareStatementsButNotVariables(t *testing.T) {
	h := newHost()
	call := load(t, h, "plpgsql", "declare old int; begin return next old; old := n; return next old; end")
	var got []value.Value
	for n := range int64(2) {
		require.NoError(t, call(n, func(row []value.Value) error {
			got = append(got, row...)
			return nil
		}))
	}
	require.Equal(t, []value.Value{{}, int4Of(0), {}, int4Of(1)}, got)
	require.Len(t, h.ran, 6)
	for i, q := range h.ran[:3] {
		require.Same(t, q, h.ran[3+i])
	}
}

func TestErrorOfConsumerEndsFunction(t *testing.T) {
	for language, body := range map[string]string{"plpgsql": "begin return query select three(); end", "sql": "select three(); select three()"} {
		h, enough, rows := newHost(), errors.New("enough"), 0
		err := load(t, h, language, body)(0, func([]value.Value) error {
			rows++
			return enough
		})
		require.ErrorIs(t, err, enough, language)
		require.Equal(t, 1, rows, language)
		require.Empty(t, h.open, language)
	}
}

func TestStableFunctionPassesNoDMLToHost(t *testing.T) {
	for language, body := range map[string]string{"plpgsql": "begin delete from t; end", "sql": "with d as (delete from t) select 1"} {
		h := newHost()
		require.Equal(t, sqlstate.FeatureNotSupported, sqlstate.Of(load(t, h, language, body)(0, nil)), language)
		require.Empty(t, h.ran, language)
	}
}
