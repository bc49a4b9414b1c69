package interleave

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// A Database is a new database on PostgreSQL or on a cluster. Its sessions connect to the servers in turn.
type Database struct {
	servers    []*pgconn.Config
	name       string
	isPostgres bool
}

// Create creates a database. addresses are connection strings for a superuser.
func Create(ctx context.Context, addresses ...string) (*Database, error) {
	d := &Database{name: fmt.Sprintf("interleave_%x", rand.Uint64())}
	for _, address := range addresses {
		config, err := pgconn.ParseConfig(address)
		if err != nil {
			return nil, err
		}
		d.servers = append(d.servers, config)
	}
	results, err := d.administer(ctx, "create database "+d.name, "select version() not like '%PhantomDB%'")
	d.isPostgres = err == nil && string(results[0].Rows[0][0]) == "t"
	return d, err
}

// Drop drops the database.
func (d *Database) Drop(ctx context.Context) error {
	_, err := d.administer(ctx, "drop database "+d.name+" with (force)")
	return err
}

// administer runs statements outside the database, and returns the results of the last.
func (d *Database) administer(ctx context.Context, statements ...string) (results []*pgconn.Result, err error) {
	c, err := pgconn.ConnectConfig(ctx, d.servers[0])
	if err != nil {
		return nil, err
	}
	defer c.Close(ctx)
	for i := 0; err == nil && i < len(statements); i++ {
		results, err = c.Exec(ctx, statements[i]).ReadAll()
	}
	return results, err
}

// connect opens session number i.
func (d *Database) connect(ctx context.Context, i int, name string) (*pgconn.PgConn, error) {
	config := d.servers[i%len(d.servers)].Copy()
	config.Database = d.name
	config.RuntimeParams["application_name"], config.RuntimeParams["default_transaction_isolation"] = name, "read committed"
	if d.isPostgres {
		config.RuntimeParams["deadlock_timeout"] = "50ms"
	}
	return pgconn.ConnectConfig(ctx, config)
}

// An Outcome is what a step has done.
type Outcome struct {
	Results       []string // each command tag, followed by its rows
	Code, Message string   // of its error
	// Until is the position in the order at which it has ended: its own, unless it has waited.
	Until int
	// Waiters is how many sessions were left waiting at its position.
	Waiters int
}

// stuck stands for the SQLSTATE of a step that has not ended.
const stuck = "stuck"

// A Trace is what an order of steps has done.
type Trace struct {
	Setup    Outcome // the first part of a setup that has failed; then there are no steps
	Steps    []Outcome
	Contents []string // of all tables afterwards
}

// patience is how long a statement may run or be in a deadlock.
const patience = time.Minute

// A run is an order of steps in progress.
type run struct {
	db      *Database
	order   []*Step
	trace   Trace
	control *pgconn.PgConn
	conns   []*pgconn.PgConn
	active  map[int]int // by session: the position of the step that has not ended
	ended   chan ending
	// grace is how long a wait must last. It is 0 unless a timeout may end one.
	grace time.Duration
}

type ending struct {
	position int
	Outcome
}

// Run runs the steps of a spec in an order. A step whose session still waits is put off until that has ended.
func (d *Database) Run(ctx context.Context, s *Spec, order []*Step) (_ *Trace, err error) {
	r := &run{db: d, order: order, active: map[int]int{}, ended: make(chan ending, len(order))}
	if strings.Contains(s.Format(order), "_timeout") {
		r.grace = time.Second
	}
	if r.control, err = d.connect(ctx, 0, "control"); err != nil {
		return nil, err
	}
	defer r.control.Close(ctx)
	if r.setUp(ctx, r.control, s.Setup) {
		err = r.runSessions(ctx, s)
	}
	if err == nil && r.trace.Setup.Code == "" {
		r.trace.Contents = contents(ctx, r.control)
	}
	for _, sql := range slices.Concat([]string{"rollback"}, s.Teardown, []string{"drop schema public cascade; create schema public"}) {
		ask(ctx, r.control, sql) // after a difference they may fail
	}
	return &r.trace, err
}

// setUp runs statements, and reports whether all have succeeded.
func (r *run) setUp(ctx context.Context, c *pgconn.PgConn, statements []string) bool {
	for i := 0; i < len(statements) && r.trace.Setup.Code == ""; i++ {
		if o := ask(ctx, c, statements[i]); o.Code != "" {
			r.trace.Setup = o
		}
	}
	return r.trace.Setup.Code == ""
}

// runSessions connects the sessions, runs the steps, and disconnects.
func (r *run) runSessions(ctx context.Context, s *Spec) error {
	for i, session := range s.Sessions {
		c, err := r.db.connect(ctx, i, "isolation/"+session.Name)
		if err != nil {
			return err
		}
		defer c.Close(ctx)
		if r.conns = append(r.conns, c); !r.setUp(ctx, c, session.Setup) {
			return nil
		}
	}
	err := r.runSteps(ctx)
	for session := range r.active {
		_ = r.conns[session].CancelRequest(ctx) // otherwise its patience ends
	}
	for range len(r.active) {
		<-r.ended
	}
	for i, session := range s.Sessions {
		for _, sql := range slices.Concat(session.Teardown, []string{"rollback", "discard all"}) { // a disconnection takes effect later
			ask(ctx, r.conns[i], sql)
		}
	}
	return err
}

func (r *run) runSteps(ctx context.Context) error {
	r.trace.Steps = slices.Repeat([]Outcome{{Code: stuck, Until: len(r.order)}}, len(r.order))
	var queued []int
	isFree := func(position int) bool {
		_, busy := r.active[r.order[position].Session]
		return !busy
	}
	waiters := make([]int, len(r.order))
	for now := range r.order {
		queued = append(queued, now)
		for i := slices.IndexFunc(queued, isFree); i >= 0; i = slices.IndexFunc(queued, isFree) {
			position := queued[i]
			step := r.order[position]
			queued, r.active[step.Session] = slices.Delete(queued, i, i+1), position
			go func() { r.ended <- ending{position, ask(ctx, r.conns[step.Session], step.SQL)} }()
			if err := r.settle(ctx, now); err != nil {
				return err
			}
			waiters[now] = max(waiters[now], len(r.active))
		}
	}
	for i, n := range waiters {
		r.trace.Steps[i].Waiters = n
	}
	return nil
}

// settle returns when all active steps have ended or wait for idle sessions.
func (r *run) settle(ctx context.Context, now int) error {
	// Twice, because the graph is no snapshot.
	for pause, stable := time.Millisecond, 0; len(r.active) > 0 && stable < 2; {
		select {
		case e := <-r.ended:
			e.Until = now
			r.trace.Steps[e.position], stable, pause = e.Outcome, 0, time.Millisecond
			delete(r.active, r.order[e.position].Session)
			if e.Code == terminated {
				r.awaitExit(ctx, r.conns[r.order[e.position].Session].PID())
			}
			continue
		case <-time.After(pause):
		}
		blocked, err := r.areAllBlocked(ctx)
		if err != nil {
			return err
		}
		if pause = min(2*pause, 50*time.Millisecond); !blocked || len(r.ended) > 0 {
			stable = 0
		} else if stable++; r.grace > 0 {
			pause = r.grace
		}
	}
	return nil
}

// awaitExit waits until a session that was terminated has released its locks.
func (r *run) awaitExit(ctx context.Context, pid uint32) {
	sql := fmt.Sprintf("select from pg_locks where pid = %d and granted union all select from pg_stat_activity where pid = %[1]d", pid)
	for began := time.Now(); len(ask(ctx, r.control, sql).Results) > 1 && time.Since(began) < patience; {
		time.Sleep(10 * time.Millisecond)
	}
}

// areAllBlocked reports whether each active step waits for a session, and no deadlock is left to resolve.
func (r *run) areAllBlocked(ctx context.Context) (bool, error) {
	blockers := map[string][]string{}
	for session := range r.active {
		pid := strconv.Itoa(int(r.conns[session].PID()))
		sql := "select unnest(pg_blocking_pids(" + pid + "))"
		if r.db.isPostgres {
			sql += " union select unnest(pg_safe_snapshot_blocking_pids(" + pid + "))"
		}
		o := ask(ctx, r.control, sql)
		if o.Code != "" {
			return false, fmt.Errorf("interleave: %s: %s", sql, o.Message)
		}
		if blockers[pid] = o.Results[1:]; len(blockers[pid]) == 0 {
			return false, nil
		}
	}
	for left := -1; left != len(blockers); { // those that wait for no waiter are in no cycle
		left = len(blockers)
		for pid, list := range blockers {
			if !slices.ContainsFunc(list, func(other string) bool { return blockers[other] != nil }) {
				delete(blockers, pid)
			}
		}
	}
	return len(blockers) == 0, nil
}

var ordersRows = regexp.MustCompile(`(?i)order\s+by`)

// ask runs a query string. It sorts the rows unless that has ORDER BY, and leaves out those of EXPLAIN.
func ask(ctx context.Context, c *pgconn.PgConn, sql string) (o Outcome) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	results, err := c.Exec(ctx, sql).ReadAll()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return Outcome{Code: refusal.Code, Message: refusal.Message}
	} else if err != nil {
		return Outcome{Code: stuck, Message: err.Error()}
	}
	for _, result := range results {
		var rows []string
		for i := 0; i < len(result.Rows) && result.CommandTag.String() != "EXPLAIN"; i++ {
			rows = append(rows, rowText(result.Rows[i], result.FieldDescriptions))
		}
		if !ordersRows.MatchString(sql) {
			slices.Sort(rows)
		}
		o.Results = append(append(o.Results, result.CommandTag.String()), rows...)
	}
	return o
}

// rowText formats a row without its OIDs, which differ between servers.
func rowText(row [][]byte, fields []pgconn.FieldDescription) string {
	cells := make([]string, len(row))
	for i, cell := range row {
		if cells[i] = string(cell); cell == nil {
			cells[i] = `\N`
		} else if fields[i].DataTypeOID == pgtype.OIDOID {
			cells[i] = "oid"
		}
	}
	return strings.Join(cells, "|")
}

// contents returns the name and the rows of each table.
func contents(ctx context.Context, c *pgconn.PgConn) (list []string) {
	tables := ask(ctx, c, "select quote_ident(tablename) from pg_tables where schemaname = 'public'").Results
	for _, table := range tables[min(1, len(tables)):] {
		o := ask(ctx, c, "select * from "+table)
		list = append(list, fmt.Sprint(table, ": ", o.Results, o.Code))
	}
	return list
}
