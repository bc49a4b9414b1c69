package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/serverlog"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/load"
)

// A Recording is a PostgreSQL log to replay. Only the statements in one database are replayed.
type Recording struct {
	Paths      []string
	Speed      float64
	Database   string // "": the only database in the log, or that of the address
	IsConfined bool   // it skips the statements that change the server
	Limit      int    // of the statements; 0: all

	sessions   map[string]*recordedSession
	order      []*recordedSession // by their first statement
	begin, end time.Duration      // of the statements, in the time of the log
	Statements int
	MayWrite   bool
	kinds      []load.Kind // by their first statement; the weight of one is its number of statements
	Mix        load.Mix    // of the kinds
	// Missing information in the log, and possible errors.
	Missing             map[serverlog.Lack]int
	OtherDatabases      map[string]int // statements in other databases
	users               map[string]bool
	preexistingSessions int // sessions that had begun before the log
	mayBeCut            int
	broken              int
	tooLong             int
	// Of the replay: statements that failed in the log, and now again or not.
	failedAgain, succeededNow int64
}

// A recordedSession has the log's information on a session.
type recordedSession struct {
	number     int
	begin      time.Duration // of its first statement
	statements int
	roles      map[int]statementRole // by their number
	last       string                // the text of the last one
	// Of the last one's transaction: its ID, its first statement, and whether that lacks a BEGIN.
	lastTransaction  string
	transactionStart int
	isImplicit       bool
}

// kindOf returns the index of a statement's kind: select, insert, update, delete, commit or other, by its first word.
// It adds the kind if it is new.
func (rec *Recording) kindOf(sql string) int {
	name := "other"
	switch word := serverlog.FirstWord(sql); word {
	case "select", "insert", "update", "delete", "commit":
		name = word
	case "end":
		name = "commit"
	}
	i := slices.IndexFunc(rec.kinds, func(k load.Kind) bool { return k.Name == name })
	if i < 0 {
		i, rec.kinds = len(rec.kinds), append(rec.kinds, load.Kind{Name: name})
	}
	return i
}

// Read reads the log before the replay, to find the database, the duration, and the last statement of each session.
// Unless rec names a database, it prefers the one given.
func (rec *Recording) Read(ctx context.Context, c *cli.Console, database string) error {
	progress := cli.StartProgress(c, "reading the log")
	defer progress.Close()
	if rec.Database == "" {
		if err := rec.chooseDatabase(ctx, database); err != nil {
			return err
		}
	}
	rec.sessions, rec.Missing, rec.OtherDatabases, rec.users = map[string]*recordedSession{}, map[serverlog.Lack]int{}, map[string]int{}, map[string]bool{}
	older := map[string]bool{}
	l, err := rec.forEachEntry(ctx, func(e *serverlog.Entry) {
		if rec.add(e) && e.IsOlder {
			older[e.Session] = true
		}
	})
	if err != nil {
		return err
	}
	rec.preexistingSessions = len(older)
	rec.broken, rec.tooLong = l.Broken()
	if rec.Statements == 0 {
		return fmt.Errorf("%s: no statement in database %s: expected a log with log_statement = all", strings.Join(rec.Paths, ", "), rec.Database)
	}
	rec.Mix, err = load.NewMix(rec.kinds...)
	return err
}

// Length returns the duration of the replay.
func (rec *Recording) Length() time.Duration { return rec.due(rec.end) }

// Clients returns the number of sessions.
func (rec *Recording) Clients() int { return len(rec.order) }

// forEachEntry reads the log from its start, and calls f with each record of a client. It returns the closed log, for
// its counts of broken records.
func (rec *Recording) forEachEntry(ctx context.Context, f func(*serverlog.Entry)) (*serverlog.Log, error) {
	l, err := serverlog.Open(rec.Paths...)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	for {
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		e, err := l.Next()
		if errors.Is(err, io.EOF) || rec.Limit > 0 && rec.Statements == rec.Limit {
			return l, nil
		}
		if err != nil {
			return nil, err
		}
		rec.confine(e)
		f(e)
	}
}

// chooseDatabase reads the log and sets rec.database: wanted if the log has statements of it, else its only
// database. It fails if there are several others.
func (rec *Recording) chooseDatabase(ctx context.Context, wanted string) error {
	counts := map[string]int{}
	_, err := rec.forEachEntry(ctx, func(e *serverlog.Entry) {
		if e.Statement != nil && !e.Statement.IsRejected {
			counts[e.Database]++
		}
	})
	switch names := slices.Sorted(maps.Keys(counts)); {
	case err != nil:
		return err
	case counts[wanted] > 0 || len(names) == 0:
		rec.Database = wanted
	case len(names) == 1:
		rec.Database = names[0]
	default:
		return fmt.Errorf("the log has the databases %s: choose one with --log-database", strings.Join(names, ", "))
	}
	return nil
}

// add counts a log record. It reports whether the record has a statement to replay.
func (rec *Recording) add(e *serverlog.Entry) bool {
	s, st := rec.sessions[e.Session], e.Statement
	if st == nil {
		if s != nil && e.Failed != "" && e.Failed == s.last {
			s.change(s.statements-1, func(r *statementRole) { r.failed = true })
		}
		return false
	}
	if st.IsRejected && s == nil { // there is no transaction that it could abort
		return false
	}
	if e.Database != rec.Database {
		rec.OtherDatabases[e.Database]++
		return false
	}
	if st.Lacks != "" {
		rec.Missing[st.Lacks]++
		return false
	}
	if s == nil {
		s = &recordedSession{number: len(rec.order), begin: e.At, roles: map[int]statementRole{}}
		rec.sessions[e.Session], rec.order = s, append(rec.order, s)
	}
	if rec.Statements == 0 {
		rec.begin = e.At
	}
	if st.MayBeCut {
		rec.mayBeCut++
	}
	if s.noteTransaction(e); st.IsRejected {
		s.change(s.statements, func(r *statementRole) { r.failed = true })
	}
	s.statements, s.last = s.statements+1, st.SQL
	rec.Statements++
	rec.end = e.At
	rec.users[e.User], rec.MayWrite = true, rec.MayWrite || pgbench.MayWrite(st.SQL)
	i := rec.kindOf(st.SQL) // may append to rec.kinds
	if kind := &rec.kinds[i]; kind.Weight < maxKindWeight {
		kind.Weight++
	}
	return true
}

// maxKindWeight is the greatest weight that package load accepts.
const maxKindWeight = 1_000_000

// due converts a time in the log to a time in the replay.
func (rec *Recording) due(at time.Duration) time.Duration {
	return time.Duration(float64(at-rec.begin) / rec.Speed)
}

// Options says where and how statements are sent.
type Options struct {
	Nodes    dbserver.Nodes
	Timeout  time.Duration // of a statement with its retries
	MaxTries int
	Times    *statementtimes.Table
	Failed   func(error) // gets each error
}

// Replay sends the statements of the log to the server at their due times, each in its session, and measures them with w.
func (rec *Recording) Replay(ctx context.Context, w *loadtest.Workload, o Options) (*loadtest.Result, error) {
	log, err := serverlog.Open(rec.Paths...)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	sessions := rec.newSessions(o)
	defer sessions.close()
	left := rec.Statements
	next := func() *loadtest.Step {
		for left > 0 {
			e, err := log.Next()
			if err != nil { // it was read before
				return nil
			}
			rec.confine(e)
			if s := sessions.sessionOf(e); s != nil {
				left--
				return s.step(e)
			}
		}
		return nil
	}
	w.MaxWait, w.Retries = o.Timeout, func() (retries, retried int64) { return sessions.retries.Load(), 0 }
	sessions.connectFirst(ctx)
	connecting, stop := context.WithCancel(ctx)
	defer stop()
	sessions.work.Go(func() { sessions.connectAhead(connecting) })
	result := w.Replay(ctx, next)
	rec.failedAgain, rec.succeededNow = sessions.failedAgain.Load(), sessions.succeededNow.Load()
	return result, nil
}

// String describes the recording.
func (rec *Recording) String() string {
	return fmt.Sprintf("%s of %s: %d statements in %d sessions", (rec.end - rec.begin).Round(time.Second), rec.Database, rec.Statements, len(rec.order))
}

// Gaps describes the statements and records that a replay should have sent, and cannot.
func (rec *Recording) Gaps() (all []string) {
	add := func(n int, what string) {
		if n > 0 {
			all = append(all, fmt.Sprintf("%s: %d", what, n))
		}
	}
	for _, lack := range slices.Sorted(maps.Keys(rec.Missing)) {
		if lack != lackOfConfinement {
			add(rec.Missing[lack], string(lack))
		}
	}
	add(rec.broken, "malformed records")
	add(rec.tooLong, tooLongText)
	return all
}

// Skipped also describes the statements that a confined replay must not send.
func (rec *Recording) Skipped() []string {
	if n := rec.Missing[lackOfConfinement]; n > 0 {
		return append(rec.Gaps(), fmt.Sprintf("%s: %d", lackOfConfinement, n))
	}
	return rec.Gaps()
}

var tooLongText = fmt.Sprintf("records of more than %d MiB", serverlog.MaxRecordBytes>>20)

// Caveats returns lines that say what was not replayed, and how the replay may differ from the original.
func (rec *Recording) Caveats() (lines []string) {
	say := func(n int, what string) {
		if n > 0 {
			lines = append(lines, fmt.Sprintf("%8d %s", n, what))
		}
	}
	if rec.failedAgain+rec.succeededNow > 0 {
		lines = append(lines, "", "statements that had failed in the log:")
		say(int(rec.failedAgain), "failed again")
		say(int(rec.succeededNow), "succeeded now")
	}
	if len(rec.Missing)+len(rec.OtherDatabases)+rec.broken+rec.tooLong > 0 {
		lines = append(lines, "", "not replayed:")
	}
	for _, lack := range slices.Sorted(maps.Keys(rec.Missing)) {
		say(rec.Missing[lack], string(lack))
	}
	for _, database := range slices.Sorted(maps.Keys(rec.OtherDatabases)) {
		say(rec.OtherDatabases[database], "statements in database "+database)
	}
	say(rec.broken, "malformed records")
	say(rec.tooLong, tooLongText)
	if rec.preexistingSessions+rec.mayBeCut > 0 || len(rec.users) > 1 {
		lines = append(lines, "", "may differ from the original:")
	}
	say(rec.preexistingSessions, "sessions that began before the log: it lacks their settings, temporary tables and open transactions")
	say(rec.mayBeCut, "statements with a parameter that ends in '...', as one does that log_parameter_max_length cut")
	if len(rec.users) > 1 {
		say(len(rec.users), "users, whose sessions all ran as the user of the address")
	}
	return lines
}
