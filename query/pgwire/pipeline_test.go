package pgwire_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
)

// unnamed returns the messages that run some statements before one Sync.
func unnamed(statements ...string) (list []pgproto3.FrontendMessage) {
	for _, sql := range statements {
		list = append(list, &pgproto3.Parse{Query: sql}, &pgproto3.Bind{}, &pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{})
	}
	return append(list, &pgproto3.Sync{})
}

// responsesTo sends messages, and returns the responses up to the first one of the same type as last.
func responsesTo(t *testing.T, f *pgproto3.Frontend, last pgproto3.BackendMessage, messages ...pgproto3.FrontendMessage) (lines []string) {
	t.Helper()
	for _, m := range messages {
		f.Send(m)
	}
	require.NoError(t, f.Flush())
	for {
		m, err := f.Receive()
		require.NoError(t, err)
		text, err := json.Marshal(m)
		require.NoError(t, err)
		if lines = append(lines, string(text)); fmt.Sprintf("%T", m) == fmt.Sprintf("%T", last) {
			return lines
		}
	}
}

// A client cannot tell from the responses whether its pipeline or query string has run at another node.
func TestForwardedBatchesAnswerAsAtTheirOrigin(t *testing.T) {
	w := bootNodes(t, 3, 0, func(o *cluster.Options, _ *txn.Options) { o.LoadWindow = time.Hour })
	_, err := serve(t, w.engines[0], pgwire.Options{}).connect(t, "").Exec(t.Context(), `
		create table t (id int primary key, n int check (n < 9), parent int references t deferrable initially deferred);
		create function loud(k int) returns int language plpgsql as $$ begin raise notice 'got %', k using hint = 'h'; return k; end $$`)
	require.NoError(t, err)
	origin := 0
	if leader, _ := w.Node(1).LeaderOf(catalog.Prefix + "\x7f"); leader == w.Node(1).ID() {
		origin = 1
	}
	f, ready := serve(t, w.engines[origin], pgwire.Options{}).connect(t, "").PgConn().Frontend(), &pgproto3.ReadyForQuery{}
	text := func(sql string) []string { return responsesTo(t, f, ready, &pgproto3.Query{String: sql}) }
	const add = "update t set n = n + 1 where id = 1 returning n, loud(n)"
	compare := func(name string, forwards bool, messages ...pgproto3.FrontendMessage) {
		var got [2][]string
		for i, setting := range []string{"off", "on"} {
			text("discard all")
			text("set statement_forwarding = off; delete from t; insert into t values (1, 0), (2, 0)")
			text("set statement_forwarding = " + setting)
			before := w.participants[origin].Stats()
			got[i] = responsesTo(t, f, ready, messages...)
			after := w.participants[origin].Stats()
			require.Equal(t, forwards && i == 1, after.Forwards-before.Forwards > after.ForwardsWasted-before.ForwardsWasted, "%s: %s", name, got[i])
			for _, sql := range []string{"select 1", "rollback", "select *, current_setting('application_name') from t order by id"} {
				got[i] = append(got[i], text(sql)...)
			}
		}
		require.Equal(t, got[0], got[1], name)
	}
	for _, c := range []struct {
		forwards   bool
		statements []string
	}{
		{true, []string{add, "select * from t order by id", "select from t", "show timezone"}},
		{true, []string{"begin isolation level read committed", "select n from t where id = 2", add, "set application_name = 'x'", add, "commit"}},
		{true, []string{"select n from t where id = 1", "select n from t where id = 2"}},
		{true, []string{"set local app.n = 'x'", add, "show app.n", "do $$ begin perform loud(7); end $$"}},
		{true, []string{add, "update t set n = 9", add}},
		{true, []string{"begin", "set app.n = 'x'", add, "insert into t values (2, 0)", "commit"}},
		{true, []string{add, "insert into t values (3, 0, 7)"}},
		{true, []string{"begin", add, "insert into t values (3, 0, 7)", "commit"}},
		{true, strings.Split(strings.Repeat("update t set n = 1 - n where id = 2 returning n, '"+strings.Repeat("x", 100)+"';", 20)+add, ";")},
		{false, []string{"begin", add, add}},
		{false, []string{add, "commit", add}},
		{false, []string{"begin", add, "savepoint a", "commit"}},
		{false, []string{add, "create table u ()", "drop table u"}},
		{false, []string{"delete from t where id = 2", "set local timezone = 'Asia/Tokyo'", "select 'epoch'::timestamptz"}},
	} {
		name := strings.Join(c.statements, "; ")
		compare("pipeline "+name, c.forwards, unnamed(c.statements...)...)
		compare("text "+name, c.forwards, &pgproto3.Query{String: name})
	}
	compare("error with a position", true, &pgproto3.Query{String: add + "; select nothing from t"})
	compare("error of a later Parse", false, unnamed(add, "select nothing from t")...)

	named := func(argument string) []pgproto3.FrontendMessage {
		return append(unnamed(add)[:4], &pgproto3.Parse{Name: "set", Query: "update t set n = $1 where id = 2 returning n"}, &pgproto3.Describe{ObjectType: 'S', Name: "set"},
			&pgproto3.Bind{PreparedStatement: "set", Parameters: [][]byte{[]byte("4")}, ResultFormatCodes: []int16{1}}, &pgproto3.Execute{},
			&pgproto3.Bind{PreparedStatement: "set", Parameters: [][]byte{[]byte(argument)}}, &pgproto3.Execute{}, &pgproto3.Sync{})
	}
	compare("named statement", true, named("5")...)
	compare("error of a later Bind", false, named("five")...)

	// Without its Sync a pipeline runs at once, however the messages fill the buffer.
	for padding := range 64 {
		responsesTo(t, f, &pgproto3.NoticeResponse{}, append(unnamed("select " + strings.Repeat(" ", 440+padding) + "loud(1)")[:4], &pgproto3.Flush{})...)
		responsesTo(t, f, ready, &pgproto3.Sync{})
	}
}
