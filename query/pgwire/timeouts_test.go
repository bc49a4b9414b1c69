package pgwire_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// exchange sends messages, and returns the first error before ReadyForQuery.
func exchange(c *pgconn.PgConn, messages ...pgproto3.FrontendMessage) (first error) {
	for _, m := range messages {
		c.Frontend().Send(m)
	}
	if err := c.Frontend().Flush(); err != nil {
		return err
	}
	for {
		m, err := c.Frontend().Receive()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *pgproto3.ErrorResponse:
			first = pgconn.ErrorResponseToPgError(m)
		case *pgproto3.ReadyForQuery:
			return first
		}
	}
}

// Each way to end a statement ends it in each of its messages. stall(1) waits for a row lock, and stall(2) computes without end.
func TestEveryMessageOfAStatementCanBeEnded(t *testing.T) {
	t.Parallel()
	w := bootNodes(t, 2, 0, func(o *cluster.Options, po *txn.Options) { o.LoadWindow, po.Policy = time.Hour, lock.Detect })
	servers := []*server{serve(t, w.engines[0], pgwire.Options{}), serve(t, w.engines[1], pgwire.Options{})}
	holder := servers[0].connect(t, "")
	_, err := holder.Exec(t.Context(), `create table parent (id int primary key); insert into parent values (1), (2);
		create function stall(n int) returns int language plpgsql as $$ begin
			if n = 1 then update parent set id = id where id = 1; end if;
			while n = 2 loop perform pg_sleep(0.05); end loop;
			return n; end $$;
		create function fire() returns trigger language plpgsql as $$ begin perform stall(new.n); return new; end $$;
		create table early (n int); create trigger g before insert on early for each row execute function fire();
		create table late (n int); create trigger g after insert on late for each row execute function fire();
		create table deferred (n int); create constraint trigger g after insert on deferred initially deferred for each row execute function fire();
		create table child (n int references parent); create table keyed (n int primary key); create table empty (n int primary key);
		insert into keyed values (0)`)
	require.NoError(t, err)
	_, err = holder.Exec(t.Context(), `begin isolation level read committed;
		select from parent where id = 1 for update; insert into keyed values (1); insert into empty values (1); create role first`)
	require.NoError(t, err)
	near, far := servers[0], servers[1]
	if leader, _ := w.Node(1).LeaderOf(catalog.Prefix + "\x7f"); leader != w.Node(1).ID() {
		near, far = far, near
	}

	type messages = []pgproto3.FrontendMessage
	simple := func(sql string) messages { return messages{&pgproto3.Query{String: sql}} }
	extended := func(sql string, rest ...pgproto3.FrontendMessage) messages {
		return append(append(messages{&pgproto3.Parse{Query: sql}, &pgproto3.Bind{}}, rest...), &pgproto3.Sync{})
	}
	data := func(rows string) *pgproto3.CopyData { return &pgproto3.CopyData{Data: []byte(rows)} }
	copyIn := func(table, rows string) messages {
		return append(simple("copy "+table+" from stdin"), data(rows), &pgproto3.CopyDone{})
	}
	type way struct {
		name     string
		at       *server
		messages messages
		isLock   bool
	}
	var many strings.Builder
	for i := range 17_000 { // more than a transaction locks, and the locked key comes last
		fmt.Fprintln(&many, 17_000-i)
	}
	ways := []way{
		{"copy waits for a key", near, copyIn("keyed", "1\n"), true},
		{"copy waits for a parent", near, copyIn("child", "1\n"), true},
		{"load waits for a key", near, copyIn("empty", many.String()), true},
		{"upsert waits for a key", near, simple("insert into keyed values (1) on conflict do nothing"), true},
		{"forwarded upsert waits for a key", far, simple("insert into keyed values (7), (1) on conflict do nothing"), true},
		{"serializable upsert waits for a key", near, simple("begin isolation level serializable; insert into keyed values (1) on conflict do nothing; commit"), true},
		{"change of roles waits", near, simple("create role second"), true},
		{"copy waits for its client", near, append(simple("copy keyed from stdin"), data("5\n")), false},
	}
	for n := 1; n <= 2; n++ {
		call, row := fmt.Sprintf("select stall(%d)", n), fmt.Sprintln(n)
		fetched := fmt.Sprintf("select stall(n) from (values (0), (%d)) v (n)", n)
		for _, c := range []way{
			{name: "simple", at: near, messages: simple(call)},
			{name: "extended", at: near, messages: extended(call, &pgproto3.Execute{})},
			{name: "fetch", at: near, messages: extended(fetched, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Execute{MaxRows: 1})},
			{name: "copy out", at: near, messages: simple("copy (" + call + ") to stdout")},
			{name: "copy data", at: near, messages: copyIn("early", row)},
			{name: "copy done", at: near, messages: copyIn("late", row)},
			{name: "extended copy", at: near, messages: extended("copy early from stdin", &pgproto3.Execute{}, data(row), &pgproto3.CopyDone{})},
			{name: "implicit commit", at: near, messages: simple(fmt.Sprintf("select; insert into deferred values (%d)", n))},
			{name: "forwarded", at: far, messages: simple(fmt.Sprintf("update keyed set n = n + stall(%d) where n = 0", n))},
		} {
			ways = append(ways, way{fmt.Sprintf("%s of stall(%d)", c.name, n), c.at, c.messages, n == 1})
		}
	}

	admin := near.connect(t, "")
	countActive := func(name string) (n int) {
		require.NoError(t, admin.QueryRow(t.Context(), "select count(*) from pg_stat_activity where application_name = $1", name).Scan(&n))
		return n
	}
	for _, end := range []struct{ name, code string }{{"statement_timeout", "57014"}, {"lock_timeout", "55P03"}, {"cancel", "57014"}, {"close", ""}} {
		var checks []func()
		for _, c := range ways { // at the same time, as some take a second
			if end.name == "lock_timeout" && !c.isLock {
				continue
			}
			conn := c.at.connect(t, "&application_name="+end.name).PgConn()
			set := "set default_transaction_isolation = 'read committed'"
			if strings.HasSuffix(end.name, "_timeout") {
				set += "; set " + end.name + " = '200ms'"
			}
			require.NoError(t, exchange(conn, simple(set)...))
			done := make(chan error, 1)
			go func() { done <- exchange(conn, c.messages...) }()
			if end.name == "close" {
				time.AfterFunc(200*time.Millisecond, func() { _ = conn.Conn().Close() })
			}
			checks = append(checks, func() {
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				for len(done) == 0 {
					require.NoError(t, ctx.Err(), "%s: %s", end.name, c.name)
					if end.name == "cancel" { // too early, it has no effect
						require.NoError(t, conn.CancelRequest(ctx))
					}
					time.Sleep(5 * time.Millisecond)
				}
				if err := <-done; end.name != "close" {
					require.ErrorContains(t, err, end.code, "%s: %s", end.name, c.name)
					require.Equal(t, end.name == "statement_timeout", strings.Contains(err.Error(), "statement timeout"), "%s: %v", c.name, err)
				}
			})
		}
		for _, check := range checks {
			check()
		}
	}
	require.Eventually(t, func() bool { return countActive("close") == 0 }, time.Minute, 50*time.Millisecond)
}

// slowWriter takes a while for its first write.
type slowWriter struct{ pause time.Duration }

func (w *slowWriter) Write(b []byte) (int, error) {
	time.Sleep(w.pause)
	w.pause = 0
	return len(b), nil
}

func TestStatementTimeoutEndsCopyToSlowClient(t *testing.T) {
	t.Parallel()
	c := serve(t, boot(t), pgwire.Options{}).connect(t, "&statement_timeout=300")
	_, err := c.PgConn().CopyTo(t.Context(), &slowWriter{400 * time.Millisecond}, "copy (select repeat('x', 4000) || g from generate_series(1, 10000) g) to stdout")
	require.ErrorContains(t, err, "statement timeout")
}
