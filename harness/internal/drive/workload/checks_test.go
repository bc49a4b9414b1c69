package workload_test

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// connect starts a PostgreSQL, and returns a connection to it.
func connect(t *testing.T) *pgconn.PgConn {
	conn, err := pgconn.Connect(t.Context(), postgres.Need(t).Address())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// query returns the rows of the last statement.
func query(t *testing.T, conn *pgconn.PgConn, sql string) [][][]byte {
	t.Helper()
	results, err := conn.Exec(t.Context(), sql).ReadAll()
	require.NoError(t, err, sql)
	return results[len(results)-1].Rows
}

// oneDistrict is the smallest consistent state of orderentry: one customer, 2,100 orders delivered and three waiting.
const oneDistrict = `
insert into oe_warehouse values (1, '', 0, 10);
insert into oe_district values (1, 1, '', 0, 10, 2104);
insert into oe_customer values (1, 1, 1, '', '', '', 0, -10, 10, 1, 0, '');
insert into oe_history values (1, 1, 1, 1, 1, now(), 10);
insert into oe_orders select 1, 1, i, 1, now(), case when i <= 2100 then 1 end, 1 from generate_series(1, 2103) i;
insert into oe_new_order select 1, 1, i from generate_series(2101, 2103) i;
insert into oe_order_line select 1, 1, i, 1, 1, 1, case when i <= 2100 then now() end, 1, 0, '' from generate_series(1, 2103) i;
analyze`

// Each of the twelve consistency conditions finds a planted violation.
func TestOrderEntryChecksFindViolations(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	conn := connect(t)
	w, err := workload.OpenStandard("orderentry")
	require.NoError(t, err)
	client := pgbench.NewClients(1, pgbench.Options{})[0]
	client.Connect(conn)
	require.NoError(t, client.Run(t.Context(), w.Setup))
	query(t, conn, oneDistrict)
	require.Equal(t, "payment = /* the history has each payment */ select count(*) from oe_history", w.Checks[0])

	for _, x := range []struct {
		condition, check int // check is an index of w.Checks
		violation        string
	}{
		{1, 1, "update oe_district set d_ytd = 11"},
		{2, 3, "update oe_district set d_next_o_id = 2105"},
		{2, 3, "delete from oe_new_order where no_o_id = 2103"},
		{3, 4, "delete from oe_new_order where no_o_id = 2102"},
		{4, 5, "delete from oe_order_line where ol_o_id = 7"},
		{5, 6, "update oe_orders set o_carrier_id = null where o_id = 7"},
		{6, 7, "update oe_orders set o_ol_cnt = 2 where o_id = 2101"},
		{7, 7, "update oe_order_line set ol_delivery_d = null where ol_o_id = 7"},
		{8, 1, "update oe_history set h_amount = 11"},
		{9, 2, "update oe_history set h_d_id = 2"},
		{10, 8, "update oe_history set h_c_id = 2"},
		{11, 9, "update oe_customer set c_delivery_cnt = 1"},
		{12, 8, "update oe_customer set c_ytd_payment = 11"},
	} {
		sql, ok := strings.CutPrefix(w.Checks[x.check], "empty = ")
		require.True(t, ok)
		assert.Empty(t, query(t, conn, sql), "condition %d", x.condition)
		assert.NotEmpty(t, query(t, conn, "begin; "+x.violation+"; "+sql), "condition %d", x.condition)
		query(t, conn, "rollback")
	}
}

// All of sysbench's transactions run on the same small tables, in two runs, and only inserts change what the checks count.
func TestSysbenchChecksHoldInAnyMix(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	const rows, rounds = 100, 10
	ctx, conn := t.Context(), connect(t)
	text, err := os.ReadFile("standard/sysbench.load")
	require.NoError(t, err)
	w, err := workload.Parse("sysbench.load", strings.Replace(string(text), "100000 * :scale", strconv.Itoa(rows), 1))
	require.NoError(t, err)
	require.Len(t, w.Scripts, 10)
	for run, protocol := range []pgbench.Protocol{pgbench.Simple, pgbench.Extended} {
		client := pgbench.NewClients(1, pgbench.Options{Protocol: protocol})[0]
		client.Connect(conn)
		require.NoError(t, client.Define(w.Define))
		require.NoError(t, (&workload.Filler{Workload: w, Conn: conn, Client: client, Scale: 1}).Fill(ctx))
		require.NoError(t, client.Run(ctx, w.Start))
		for _, script := range w.Scripts {
			for range rounds {
				require.NoError(t, client.Run(ctx, script))
			}
		}
		for i, want := range []int{rows, (run + 1) * rounds} {
			_, sql, _ := strings.Cut(w.Checks[i], " = ")
			require.Equal(t, strconv.Itoa(want), string(query(t, conn, sql)[0][0]), w.Checks[i])
		}
	}
	require.Less(t, len(query(t, conn, "select id from sbtest2")), rows)
}

// sentStatements runs a script of a standard workload on empty tables and these rows, and returns the statements that it sent.
func sentStatements(t *testing.T, conn *pgconn.PgConn, name, title, rows string, times int) string {
	w, err := workload.OpenStandard(name)
	require.NoError(t, err)
	client := pgbench.NewClients(1, pgbench.Options{Scale: 1})[0]
	client.Connect(conn)
	require.NoError(t, client.Define(w.Define))
	require.NoError(t, client.RunFiltered(t.Context(), w.Setup, func(error) error { return nil })) // an earlier call may have run it
	query(t, conn, rows)
	script := w.Scripts[slices.IndexFunc(w.Scripts, func(s *pgbench.Script) bool { return s.Title == title })]
	var trace strings.Builder
	conn.Frontend().Trace(&trace, pgproto3.TracerOptions{})
	defer conn.Frontend().Untrace()
	for range times {
		require.NoError(t, client.Run(t.Context(), script))
	}
	return trace.String()
}

// As in sysbench, each range query has its own start. Otherwise three of the four would read cached rows.
func TestSysbenchRangesDiffer(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	conn := connect(t)
	for _, title := range []string{"read-only", "read-write"} {
		ranges := regexp.MustCompile(`between \d+`).FindAllString(sentStatements(t, conn, "sysbench", title, "select 1", 1), -1)
		slices.Sort(ranges)
		require.Len(t, slices.Compact(ranges), 4, title)
	}
}

// allCustomers has every customer of one warehouse, each with an order, three with each last name. The even ones have bad credit.
const allCustomers = `
insert into oe_customer select 1, d, c, c, s[c % 1000 / 100 + 1] || s[c % 100 / 10 + 1] || s[c % 10 + 1], (array['BC', 'GC'])[c % 2 + 1],
	0, 0, 0, 0, 0, repeat('x', 500) from generate_series(1, 10) d, generate_series(1, 3000) c,
	string_to_array('BAR OUGHT ABLE PRI PRES ESE ANTI CALLY ATION EING', ' ') s;
insert into oe_orders select 1, c_d_id, c_id, c_id, now(), null, 0 from oe_customer;
create index on oe_customer (c_d_id, c_last);
create index on oe_orders (o_d_id, o_c_id);
analyze`

// TPC-C 5.11, clauses 2.6.1.2 and 2.5.2.2: 60 % of order-status transactions find their customer by last name, and a
// payment of a customer with bad credit is noted at the start of c_data.
func TestOrderEntryFollowsSpecification(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	conn := connect(t)
	require.InDelta(t, 120, strings.Count(sentStatements(t, conn, "orderentry", "order-status", allCustomers, 200), "c_last = "), 25)

	sentStatements(t, conn, "orderentry", "payment", "select 1", 50)
	require.Equal(t, [][][]byte{{[]byte("BC"), []byte("t"), []byte("500")}, {[]byte("GC"), []byte("f"), []byte("500")}}, query(t, conn,
		"select distinct c_credit, c_data like c_id || ' %', length(c_data) from oe_customer where c_payment_cnt > 0 order by 1"))
}

// Both workloads replace all of their rows without growing, and their first check counts exactly what their scripts did.
func TestQueueAndRetentionKeepTheirSize(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	const rows, rounds = 50, 10
	ctx, conn := t.Context(), connect(t)
	for name, counted := range map[string]int{"queue": 21 * rounds, "retention": rows + 10*rounds} {
		text, err := os.ReadFile("standard/" + name + workload.Ending)
		require.NoError(t, err)
		w, err := workload.Parse(name+workload.Ending, regexp.MustCompile(`\d+ \* :scale`).ReplaceAllString(string(text), strconv.Itoa(rows)))
		require.NoError(t, err)
		client := pgbench.NewClients(1, pgbench.Options{Protocol: pgbench.Extended})[0]
		client.Connect(conn)
		require.NoError(t, client.Define(w.Define))
		require.NoError(t, (&workload.Filler{Workload: w, Conn: conn, Client: client, Scale: 1}).Fill(ctx))
		for _, script := range slices.Repeat(w.Scripts, rounds) {
			require.NoError(t, client.Run(ctx, script))
		}
		_, sql, _ := strings.Cut(w.Checks[0], " = ")
		require.Equal(t, strconv.Itoa(counted), string(query(t, conn, sql)[0][0]), name)
		table := w.Tables[len(w.Tables)-1].Name
		require.Len(t, query(t, conn, "select id from "+table), rows, name)
		require.Empty(t, query(t, conn, "select id from "+table+" where id <= 0"), name)
	}
}
