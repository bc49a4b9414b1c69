package bottleneck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// Waits has the samples of the load's sessions in pg_stat_activity. They fill the account of PostgreSQL, and tell the kinds of locks apart.
type Waits struct {
	Samples int
	// Active counts the sessions that were in a statement.
	Active               map[Activity]int
	RowLocks, OtherLocks int
	// Blocker describes a session of another program that held a lock for which the load waited.
	Blocker string
}

// An Activity is a statement, without its constants, in a state.
type Activity struct {
	Statement string
	State     accounting.State
}

const (
	sessionsQuery = `select wait_event_type, wait_event, query from pg_stat_activity
		where application_name = any ($1) and datname = current_database() and backend_type = 'client backend' and state = 'active'`
	blockerQuery = `select b.pid, b.application_name, b.query from pg_stat_activity w, pg_stat_activity b
		where w.application_name = any ($1) and w.wait_event_type = 'Lock' and b.application_name <> all ($1) and b.pid = any (pg_blocking_pids(w.pid)) limit 1`
)

// applicationNames returns those of the load as the text of an array.
func (s Server) applicationNames() []byte {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	names := make([]string, len(s.Nodes))
	for i, c := range s.Nodes {
		names[i] = `"` + escape.Replace(c.RuntimeParams["application_name"]) + `"`
	}
	return []byte("{" + strings.Join(names, ",") + "}")
}

// sampleSessions counts what the sessions of the load do now.
func (o *Observer) sampleSessions(ctx context.Context) {
	w, names := &o.waits, o.server.applicationNames()
	rows, err := sqlrows.Query(ctx, o.conn, sessionsQuery, names)
	if err != nil {
		return
	}
	locked := w.RowLocks + w.OtherLocks
	for _, r := range rows {
		w.count(r[0], r[1], r[2])
	}
	w.Samples++
	if w.RowLocks+w.OtherLocks == locked || w.Blocker != "" || w.Samples%4 != 1 { // pg_blocking_pids locks the lock table
		return
	}
	rows, _ = sqlrows.Query(ctx, o.conn, blockerQuery, names)
	if len(rows) > 0 {
		w.Blocker = fmt.Sprintf("session %s (%s) held the lock, last in: %s", rows[0][0], short(rows[0][1]), short(sqllex.WithoutValues(rows[0][2])))
	}
}

func short(text string) string { return statementtimes.Key{Text: text}.Short(shownCharacters) }

// count adds a row of pg_stat_activity.
func (w *Waits) count(class, event, query string) {
	w.Active[Activity{statementtimes.Normalize(query), stateOfWaitEvent(class, event)}]++
	switch {
	case class != "Lock":
	case event == "transactionid" || event == "tuple":
		w.RowLocks++
	default:
		w.OtherLocks++
	}
}

// stateOfWaitEvent returns the state of a session with one of PostgreSQL's wait events.
func stateOfWaitEvent(class, event string) accounting.State {
	event = strings.ToLower(event) // PostgreSQL 17 writes Wal for WAL
	switch {
	case class == "":
		return accounting.Running
	case (class == "IO" && strings.HasPrefix(event, "wal")) || event == "walwrite" || event == "xactgroupupdate":
		return accounting.LogSync
	case class == "IO" || event == "bufferio": // writes of data and temporary files also make room for rows that are read
		return accounting.StorageRead
	case slices.Contains([]string{"Lock", "LWLock", "BufferPin"}, class) || event == "safesnapshot" || event == "spindelay":
		return accounting.Locks
	case class == "Timeout":
		return accounting.Clock
	case class == "Client":
		return accounting.Client
	}
	return accounting.OtherNodes // a standby, the server of a foreign table, or another process such as a parallel worker
}

// minSamples is the least number of samples for an account: the standard error of a share is then below 0.12, even with one session.
const minSamples = 20

// fillFromSamples fills an account from the samples, if there are enough. Each sample of a session stands for the time between samples.
func (e *Evidence) fillFromSamples(a *accounting.Account) bool {
	w, all := &e.Waits, 0
	for _, n := range w.Active {
		all += n
	}
	if max(w.Samples, all) < minSamples {
		return false
	}
	each := min(float64(e.Elapsed)/float64(w.Samples), float64(e.clientTime())/float64(max(all, 1)))
	var running float64
	for x, n := range w.Active {
		if x.State == accounting.Running {
			running += each * float64(n)
		}
	}
	// A session without a wait event runs or waits for a CPU. All cannot have run for longer than the server's CPU time.
	ran := 1.0
	if len(a.Nodes) > 0 && a.Nodes[0].UsedCPUs > 0 && running > 0 {
		ran = min(1, a.Nodes[0].UsedCPUs*float64(e.Elapsed)/running)
	}
	names := e.statementNames()
	for _, x := range slices.SortedStableFunc(maps.Keys(w.Active), compareActivities) {
		p := accounting.Part{Statement: names.of(x.Statement), State: x.State, Time: time.Duration(each * float64(w.Active[x]))}
		if x.State == accounting.Running {
			a.Add(accounting.Part{Statement: p.Statement, State: accounting.CPUWait, Time: time.Duration(float64(p.Time) * (1 - ran))})
			p.Time = time.Duration(float64(p.Time) * ran)
		}
		a.Add(p)
	}
	return true
}

func compareActivities(a, b Activity) int {
	return cmp.Or(cmp.Compare(a.Statement, b.Statement), cmp.Compare(a.State, b.State))
}
