//go:build unix

package liveindex

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A server is a real database. Only the times of its statements are invented, so that no verdict depends on the machine.
type server struct {
	*testing.T
	config      *pgconn.Config
	conn        *pgconn.PgConn
	isPhantomDB bool
	options     Options
	// gains says that an index makes the search faster. isIdle stops the traffic.
	gains, isIdle bool
	counted       statmix.Statement
}

const testSchema = `create table orders (id int primary key, customer int, n int) with (autovacuum_enabled = off);
	insert into orders select i, i, 0 from generate_series(1, 3000) i; create index users_own on orders (n)`

func onBothServers(t *testing.T, test func(s *server)) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) string{
		"PostgreSQL": func(t *testing.T) string { return postgres.Need(t).Address() }, "PhantomDB": startPhantomDB,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config, err := sqladdress.Parse(start(t))
			require.NoError(t, err)
			s := &server{T: t, config: config, isPhantomDB: name == "PhantomDB"}
			s.conn = s.connect()
			s.reset()
			s.sql(testSchema)
			s.sql("analyze")
			test(s)
		})
	}
}

func startPhantomDB(t *testing.T) string {
	node, err := phantomdb.Start(t.Context(), phantomdb.Options{Dir: t.TempDir(), MemoryBytes: 256 << 20, ClockBound: 30 * time.Millisecond})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, node.Close()) })
	require.NoError(t, node.Ready(t.Context()))
	sql, err := pgwire.New(node.Engine(), pgwire.Options{})
	require.NoError(t, err)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = sql.Serve(listener) }() // it ends with Shutdown
	t.Cleanup(func() { require.NoError(t, sql.Shutdown(context.Background())) })
	return "postgres://root@" + listener.Addr().String() + "/phantom"
}

// reset begins a new record.
func (s *server) reset() {
	s.gains, s.isIdle = true, false
	s.options = Options{
		Dir: s.TempDir(), Limits: Limits{MaxIndexes: 5, MaxBytes: 1 << 30}, Watch: time.Millisecond, MaxIdle: time.Hour,
		OnStep: func(string, Step) {}, OnWait: func(string) {}, Redact: func(err error) error { return err },
	}
}

func (s *server) connect() *pgconn.PgConn {
	conn, err := sqladdress.Connect(s.Context(), s.config)
	require.NoError(s, err)
	s.Cleanup(func() { _ = conn.Close(context.Background()) }) // the test may have closed it
	return conn
}

func (s *server) sql(text string) {
	s.Helper()
	require.NoError(s, s.conn.Exec(s.Context(), text).Close(), text)
}

func (s *server) column(query string) []string {
	s.Helper()
	values, err := sqlrows.Column(s.Context(), s.conn, query)
	require.NoError(s, err)
	return values
}

// built returns the names of the indexes that look like ours, with a mark for an invalid one.
func (s *server) built() []string {
	return s.column("select relname || case when indisvalid then '' else ' invalid' end from pg_index join pg_class c on c.oid = indexrelid where relname ~ '_tune_' order by 1")
}

// traffic runs the search, and counts it as many calls.
func (s *server) traffic(context.Context) ([]statmix.Statement, error) {
	if !s.isIdle {
		s.sql("select * from orders where customer = 5")
		if !s.isPhantomDB {
			s.sql("select pg_stat_force_next_flush()")
		}
		s.counted.Query = search
		s.counted.Calls += 10
		s.counted.Milliseconds++
		if !s.gains || len(s.built()) == 0 {
			s.counted.Milliseconds += 90
		}
	}
	return []statmix.Statement{s.counted}, nil
}

func (s *server) open() *Manager {
	m, err := Open(s.Context(), s.config, s.options)
	require.NoError(s, err)
	m.readStatements = s.traffic
	return m
}

func candidate(table string, keys ...string) Candidate {
	name := diagnosis.TableName{SQL: "public." + table, SchemaSQL: "public"}
	return Candidate{Fix: diagnosis.Fix{Table: name, Indexes: []diagnosis.Index{{Table: name, Keys: keys}}}, Names: []string{table + "_idx"}, SearchPath: "public"}
}

var byCustomer = candidate("orders", "customer")

// round does what a round of tune does, and returns its report.
func (s *server) round(candidates ...Candidate) *Report {
	m := s.open()
	defer m.Close(s.Context())
	require.NoError(s, m.Check(s.Context()))
	require.NoError(s, m.Review(s.Context()))
	for _, c := range candidates {
		require.NoError(s, m.Try(s.Context(), c))
	}
	r, err := m.Report(s.Context())
	require.NoError(s, err)
	return r
}

func (s *server) undo() *Report {
	m := s.open()
	defer m.Close(s.Context())
	require.NoError(s, m.Undo(s.Context()))
	r, err := m.Report(s.Context())
	require.NoError(s, err)
	return r
}

// requireLast checks the last index of a report.
func (s *server) requireLast(r *Report, state State, reason string) {
	s.Helper()
	require.NotEmpty(s, r.Indexes)
	x := r.Indexes[len(r.Indexes)-1]
	require.Regexp(s, fmt.Sprintf("^%s: .*%s", state, reason), fmt.Sprintf("%s: %s", x.State, x.Reason))
}

// killAt runs a round that dies at a step: before that step takes effect, or just before it is recorded. It reports whether there was one.
func (s *server) killAt(step int, isRecorded bool) (isKilled bool) {
	type death struct{}
	m, path := s.open(), filepath.Join(s.options.Dir, RecordFile)
	var recorded []byte
	m.OnStep = func(string, Step) {
		step--
		if step >= 0 {
			recorded, _ = os.ReadFile(path) // the next round would notice that it is missing
			return
		}
		if !isRecorded && recorded != nil {
			require.NoError(s, os.WriteFile(path, recorded, 0o600))
		}
		panic(death{})
	}
	defer func() {
		require.NoError(s, m.session.conn.Conn().Close())
		if cause := recover(); cause == (death{}) {
			isKilled = true
		} else if cause != nil {
			panic(cause)
		}
	}()
	require.NoError(s, m.Try(s.Context(), byCustomer))
	return false
}

// After a kill at any step, the next round reaches the verdict, and --undo leaves nothing.
func TestKillAtEachStep(t *testing.T) {
	slowtest.Mark(t)
	onBothServers(t, func(s *server) {
		for _, then := range []string{"remove", "keep", "undo"}[:slowtest.Rounds(1, 3)] {
			kills := 0
			for ; ; kills++ {
				s.reset()
				s.gains = then == "keep"
				isKilled := s.killAt(kills/2, kills%2 == 1)
				if then != "undo" {
					s.round(byCustomer)
					require.Equal(s, then == "keep", len(s.built()) == 1, "%s after kill %d", then, kills)
					require.NotContains(s, fmt.Sprint(s.built()), "invalid")
				}
				require.Zero(s, s.undo().Count)
				require.Empty(s, s.built(), "%s after kill %d", then, kills)
				if !isKilled {
					break
				}
			}
			require.GreaterOrEqual(s, kills, 6)
		}
		require.Len(s, s.column("select 1 from pg_class where relname = 'users_own'"), 1)
	})
}

// await waits for a state of the server.
func (s *server) await(query string) {
	s.Helper()
	for deadline := time.Now().Add(time.Minute); len(s.column(query)) == 0; {
		require.True(s, time.Now().Before(deadline), query)
		time.Sleep(10 * time.Millisecond) // the server tells of it only when it is asked
	}
}

// duringBuild runs a round whose build waits for an open transaction, which ends after disturb.
func (s *server) duringBuild(disturb func(m *Manager, interrupt func())) (err error) {
	writer, m := s.connect(), s.open()
	defer m.Close(s.Context())
	require.NoError(s, writer.Exec(s.Context(), "begin; update orders set n = 1 where id = 1").Close())
	ctx, interrupt := context.WithCancel(s.Context())
	defer interrupt()
	isBuilding, ended := make(chan bool, maxAttempts), make(chan error)
	m.OnStep = func(_ string, step Step) {
		if strings.HasPrefix(step.Text, "CREATE") {
			isBuilding <- true
		}
	}
	go func() { ended <- m.Try(ctx, byCustomer) }()
	<-isBuilding
	s.await("select 1 from pg_locks where locktype = 'virtualxid' and not granted")
	s.sql("update orders set n = 2 where id = 2") // it does not wait for the build
	disturb(m, interrupt)
	require.NoError(s, writer.Exec(s.Context(), "commit").Close())
	return <-ended
}

func TestDisturbedBuilds(t *testing.T) {
	slowtest.MarkLong(t)
	onBothServers(t, func(s *server) {
		require.Error(s, s.duringBuild(func(_ *Manager, interrupt func()) { interrupt() }))
		require.Empty(s, s.built(), "an interrupt leaves no invalid index")

		require.Error(s, s.duringBuild(func(m *Manager, _ func()) {
			_, err := Open(s.Context(), s.config, s.options)
			require.ErrorContains(s, err, "another phantom tune")
			require.NoError(s, m.session.conn.Conn().Close())
		}))
		s.requireLast(s.round(), Kept, "less time")
		require.Regexp(s, `^\[orders_tune_\w{8}\]$`, fmt.Sprint(s.built()))
		s.undo()

		// A migration waits for the build, which then stops waiting for the writer.
		migration, migrated := s.connect(), make(chan error, 1)
		require.NoError(s, s.duringBuild(func(m *Manager, _ func()) {
			go func() { migrated <- migration.Exec(s.Context(), "alter table orders add note text").Close() }()
			s.await(fmt.Sprintf("select 1 where not exists (select from pg_locks where pid = %d and locktype = 'virtualxid' and not granted)", m.session.conn.PID()))
		}))
		require.NoError(s, <-migrated)
		s.requireLast(s.round(), Kept, "less time")
	})
}

func TestIndexesOfTheUserAreLeft(t *testing.T) {
	slowtest.MarkLong(t)
	onBothServers(t, func(s *server) {
		changes := map[string][]string{
			"renamed":         {"alter index NAME rename to mine"},
			"replaced":        {"drop index NAME", "create index NAME on orders (customer)"},
			"another comment": {"comment on index NAME is 'mine'"},
			"definition":      {"drop index NAME", "create index NAME on orders (customer, n)", "comment on index NAME is 'MARK'"},
		}
		if !s.isPhantomDB {
			changes["depends on it"] = []string{"alter table orders cluster on NAME"}
		}
		for reason, statements := range changes {
			s.reset()
			s.round(byCustomer)
			name := s.built()[0]
			for _, sql := range statements {
				s.sql(strings.NewReplacer("NAME", name, "MARK", mark(name)).Replace(sql))
			}
			s.requireLast(s.undo(), Left, reason)
			left := s.column("select indexname from pg_indexes where tablename = 'orders' and indexdef ~ 'customer'")
			require.Len(s, left, 1, reason)
			s.sql("drop index " + left[0])
			s.requireLast(s.round(byCustomer), NotBuilt, "not tried again")
		}
	})
}

func TestLimitsAndHolds(t *testing.T) {
	slowtest.MarkLong(t)
	onBothServers(t, func(s *server) {
		s.isIdle = true
		r := s.round(byCustomer)
		s.requireLast(r, NotBuilt, "too little traffic")
		require.True(s, r.IsIncomplete)
		s.isIdle = false

		large := byCustomer
		large.Bytes = 2 << 30
		s.requireLast(s.round(large), NotBuilt, "--max-space")
		s.options.MaxBytes = 100 // which the size on the copy would fit
		s.requireLast(s.round(byCustomer), Removed, "--max-space")
		s.requireLast(s.round(byCustomer), NotBuilt, "not tried again")
		s.options.Limits = Limits{MaxIndexes: 1, MaxBytes: 1 << 30}
		s.requireLast(s.round(byCustomer), Kept, "less time")
		s.requireLast(s.round(candidate("orders", "n", "id")), NotBuilt, "--max-indexes")

		first := s.options.Dir
		s.options.Dir = s.TempDir()
		s.requireLast(s.round(candidate("orders", "n", "id")), NotBuilt, "--max-indexes")
		require.Len(s, s.undo().Others, 1)

		s.options.Dir, s.options.MaxIdle = first, time.Nanosecond
		s.requireLast(s.round(), Kept, "less time")
		s.isIdle = true
		s.round() // it may still see the last uses
		s.round()
		require.Empty(s, s.built())

		s.reset()
		s.gains = false
		s.requireLast(s.round(byCustomer), Removed, "no statement of the application is faster")
		s.options.Watch *= 2
		s.requireLast(s.round(byCustomer), NotBuilt, "not tried again")
		s.requireLast(s.round(candidate("orders", "n", "id")), Removed, "do not use it")
		s.requireLast(s.round(candidate("orders", "missing")), Removed, "its build failed")
		require.Empty(s, s.built())

		s.sql("create role guest login")
		guest := s.config.Copy()
		guest.User = "guest"
		m, err := Open(s.Context(), guest, s.options)
		require.NoError(s, err)
		defer m.Close(s.Context())
		require.ErrorContains(s, m.Check(s.Context()), "can index no table")
	})
}

// Each partition gets an index of its own, and a later round adds those of new partitions. They count as one.
func TestPartitions(t *testing.T) {
	slowtest.MarkLong(t)
	onBothServers(t, func(s *server) {
		s.sql(`drop table orders; create table orders (id int, customer int) partition by range (id);
			create table "Old Orders" partition of orders for values from (0) to (3000); create table new_orders partition of orders for values from (3000) to (6000)`)
		s.sql("insert into orders select i, i from generate_series(1, 5999) i")
		s.sql("analyze")
		s.options.MaxIndexes = 1
		s.requireLast(s.round(byCustomer), Kept, "less time")
		require.Len(s, s.built(), 2)
		s.sql(`drop table "Old Orders"; create table next_orders partition of orders for values from (6000) to (9000)`)
		r := s.round(byCustomer)
		require.Len(s, r.Indexes, 2)
		require.Len(s, r.Indexes[1].Names, 1)
		require.Equal(s, Removed, r.Indexes[1].State, "the traffic has not changed")
		s.undo()
		require.Empty(s, s.built())
	})
}

func TestStatementsThatReachATable(t *testing.T) {
	slowtest.MarkLong(t)
	onBothServers(t, func(s *server) {
		s.sql(`create table customers (id int primary key); create table orders_old (id int); create table carts (id int);
			alter table orders add foreign key (customer) references customers not valid; create view open as select * from orders;
			create function total(c int) returns bigint language sql as 'select count(*) from open where customer = c';
			create function tally() returns trigger language plpgsql as 'begin perform total(1); return new; end';
			create trigger tally before insert on carts for each row execute function tally();
			create function spent(c int) returns bigint language sql return (select count(*) from orders where customer = c)`)
		m := s.open()
		defer m.Close(s.Context())
		sc, err := m.session.scopeOf(s.Context(), "public.orders")
		require.NoError(s, err)
		for sql, want := range map[string]struct {
			role   role
			mayUse bool
		}{
			search: {reader, true}, lookup: {reader, false}, `/* web */ UPDATE "orders" SET n = $1 WHERE id = $2`: {writer, false},
			"insert into orders (id, customer) values ($1, $2)": {writer, false}, "select total($1)": {reader, true}, "select * from open": {reader, true},
			"select spent($1)": {reader, true}, "insert into carts values ($1)": {reader, true}, "delete from customers where id = $1": {reader, true},
			"select * from customers": {otherReader, false}, "delete from orders_old": {otherWriter, false}, "END": {committer, false},
			"create index on orders (customer)": {bystander, false}, "select * from pg_locks": {bystander, false},
		} {
			require.Equal(s, want.role, sc.roleOf(sql), sql)
			require.Equal(s, want.mayUse, sc.mayUse(sql, "customer"), sql)
		}
		if !s.isPhantomDB {
			return
		}
		// Without a scan at this node, the plan shows that other nodes use an index.
		s.sql("create index x_tune_0 on orders (customer)")
		e := &entry{SearchPath: "public", Parts: []*part{{Name: "x_tune_0"}}}
		for sql, want := range map[string]use{search: used, "update orders set n = n + $2 where customer = $1": used, "select total($1)": maybeUsed} {
			got, err := m.useBetween(s.Context(), e, useCounters{}, useCounters{calls: map[string]float64{sql: 1}})
			require.NoError(s, err)
			require.Equal(s, want, got, sql)
		}
	})
}
