package liveindex

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
)

// Options configure a Manager. They have no defaults.
type Options struct {
	// Dir has the record.
	Dir string
	Limits
	// Watch is the length of a window. MaxIdle is how long a kept index may be unused.
	Watch, MaxIdle time.Duration
	// Every is the time from one round to the next, 0 for a single round.
	Every time.Duration
	// AllowsStandbys accepts that dropping an index can cancel their queries.
	AllowsStandbys bool
	// OnStep is called when a step is recorded, and OnWait before a wait.
	OnStep func(title string, s Step)
	OnWait func(text string)
	// Redact removes the values from an error of the server.
	Redact func(error) error
}

// A Candidate is a fix that the copy has confirmed.
type Candidate struct {
	diagnosis.Fix
	// Names has a name for each index that needs no quotes.
	Names []string
	// Bytes is its size on the copy.
	Bytes int64
	// Harm is the SQL gate's objection, or "". IsUnjudged says that the gate has only missed a statement.
	Harm       string
	IsUnjudged bool
	// SearchPath resolves the names in its expressions.
	SearchPath string
}

// A Manager builds, judges and removes the indexes of one database.
type Manager struct {
	Options
	session *session
	record  *record
	// readStatements reads pg_stat_statements. Tests replace it.
	readStatements func(context.Context) ([]statmix.Statement, error)

	// minOldTransaction is that constant. Tests lower it.
	minOldTransaction time.Duration

	// These are for the next Report.
	changed      map[*entry]bool
	notBuilt     []Index
	isIncomplete bool
}

const (
	// maxBaselineAge is the age from which the window before an interrupted build no longer says what the statements would take.
	maxBaselineAge = 24 * time.Hour
	// A statement that has given way is tried up to maxAttempts times.
	maxAttempts, attemptPause = 3, time.Second
)

// Open locks a database and reads its record. It changes nothing.
func Open(ctx context.Context, config *pgconn.Config, o Options) (*Manager, error) {
	s, err := openSession(ctx, config)
	if err != nil {
		return nil, err
	}
	s.allowsStandbys = o.AllowsStandbys
	m := &Manager{Options: o, session: s, changed: map[*entry]bool{}, minOldTransaction: minOldTransaction}
	database, err := sqlrows.Text(ctx, s.conn, "select current_database()")
	if err == nil {
		m.record, err = readRecord(o.Dir, s.database)
	}
	if err != nil {
		s.close(ctx)
		return nil, err
	}
	m.readStatements = func(ctx context.Context) ([]statmix.Statement, error) { return statmix.Read(ctx, config, database) }
	return m, nil
}

// Close releases the lock.
func (m *Manager) Close(ctx context.Context) { m.session.close(ctx) }

// IsConnected reports whether m still has its lock. Otherwise the caller opens another Manager.
func (m *Manager) IsConnected(ctx context.Context) bool { return m.session.conn.Ping(ctx) == nil }

// Check returns an error unless indexes can be built and judged.
func (m *Manager) Check(ctx context.Context) error {
	if err := cmp.Or(checkVersion(m.session.version), m.session.checkFitnessAnew(ctx), m.session.checkPrivileges(ctx)); err != nil {
		return err
	}
	_, err := m.snapshot(ctx)
	return err
}

// Review completes what an earlier run has begun, and removes the indexes that are idle.
func (m *Manager) Review(ctx context.Context) error {
	for _, e := range m.record.Entries {
		if err := m.reconcile(ctx, e); err != nil {
			return err
		}
		var err error
		switch {
		case e.State == Kept:
			err = m.removeIfIdle(ctx, e)
		case (e.State == building || e.State == watching) && time.Since(e.Before.End) > maxBaselineAge:
			err = m.condemn(e, "its trial was interrupted for too long", noHold)
		}
		if err != nil {
			return err
		}
		if err := m.advance(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// reconcile notes that an index is no longer ours, or is ours again. The second also mends a run against the wrong PhantomDB cluster.
func (m *Manager) reconcile(ctx context.Context, e *entry) error {
	if e.State != watching && e.State != Kept && e.State != Left {
		return nil
	}
	all, err := m.session.readCatalog(ctx)
	if err != nil {
		return err
	}
	switch ours, whyNot := all.owned(e); {
	case len(ours) == 0 && e.State != Left:
		m.setHold(e, longHold)
		return m.enter(e, Left, whyNot.Error())
	case len(ours) > 0 && e.State == Left:
		m.setHold(e, noHold)
		state := Kept
		if e.Before != nil {
			state = watching
		}
		return m.enter(e, state, "it is back as it was built")
	}
	return nil
}

// Try builds a candidate, watches the application, and keeps or removes the index. Report has the result. After an error Review goes on.
func (m *Manager) Try(ctx context.Context, c Candidate) error {
	e := &entry{Index: Index{Title: c.String(), State: NotBuilt, Bytes: c.Bytes}, Table: c.Table.SQL, SearchPath: c.SearchPath}
	objection, err := m.prepare(ctx, e, c)
	if err != nil {
		return err
	}
	if objection != "" {
		m.notBuilt = append(m.notBuilt, Index{Title: e.Title, State: NotBuilt, Reason: objection, Bytes: c.Bytes})
		return nil
	}
	m.record.Entries = append(m.record.Entries, e)
	if err := m.enter(e, building, "the copy has confirmed it"); err != nil {
		return err
	}
	return m.advance(ctx, e)
}

// prepare gives an entry its parts and the window before the build, or returns why it must not be built.
func (m *Manager) prepare(ctx context.Context, e *entry, c Candidate) (objection string, err error) {
	m.isIncomplete = m.isIncomplete || c.IsUnjudged
	if objection := cmp.Or(c.Harm, m.Hold(e.Title)); objection != "" {
		return objection, nil
	}
	if i := slices.IndexFunc(c.Indexes, func(x diagnosis.Index) bool { return x.Extension != "" }); i >= 0 {
		return "it needs the extension " + c.Indexes[i].Extension, nil
	}
	all, err := m.session.readCatalog(ctx)
	if err != nil {
		return "", err
	}
	leaves, err := m.session.leavesOf(ctx, e.Table)
	if err != nil {
		return "", err
	}
	for _, l := range leaves {
		if !l.mayIndex {
			m.isIncomplete = true
			return fmt.Sprintf("the role must own %s, and have CREATE on its schema", l.table), nil
		}
		for i, x := range c.Indexes {
			x.Table.SQL = l.table
			if p := newPart(l, c.Names[i], x.String()); !m.isBuilt(all, p) { // a later round only adds the new partitions
				e.Parts = append(e.Parts, p)
				e.Names = append(e.Names, p.qualifiedName())
			}
		}
	}
	if len(e.Parts) == 0 {
		return "no table lacks it", nil
	}
	for _, x := range c.Indexes {
		e.Forms = append(e.Forms, x.String())
		e.Columns += strings.Join(append(x.Values(), x.Where, ""), " ")
		e.NeedsAnalyze = e.NeedsAnalyze || x.HasExpression()
	}
	if objection := m.checkLimits(all, e); objection != "" {
		return objection, nil
	}
	if objection, err = m.watchBefore(ctx, e, leaves); objection != "" {
		m.isIncomplete = true
	}
	return objection, err
}

// watchBefore gives an entry the window before the build, or returns why the index cannot be built or judged now.
func (m *Manager) watchBefore(ctx context.Context, e *entry, leaves []leaf) (objection string, err error) {
	if reader, err := m.hiddenReader(ctx, e.Table); err != nil || reader != "" {
		return fmt.Sprintf("pg_stat_statements hides the statements of %s, which it may harm: grant this role pg_read_all_stats", reader), err
	}
	sc, err := m.session.scopeOf(ctx, e.Table)
	if err != nil {
		return "", err
	}
	m.OnWait("watching the application without " + e.Title + ",")
	pace.Sleep(ctx, m.Watch/batches) // the server may still be busy with the copy, or with the last index
	e.Before = newWindow()
	if err := m.extend(ctx, e.Before, sc); err != nil {
		return "", err
	}
	if !e.Before.hasTraffic() {
		return fmt.Sprintf("too little traffic to judge it: no statement on the table ran %d times, spread over %v; raise --watch", minCalls, m.Watch), nil
	}
	if sessions, err := m.session.oldTransactions(ctx, leaves, max(m.Watch, m.minOldTransaction)); err != nil || sessions != "" {
		return "its build is put off, as it would wait for " + sessions, err
	}
	return "", m.session.checkFitnessAnew(ctx)
}

// newPart gives an index a name that no migration of the user will choose.
func newPart(l leaf, name, on string) *part {
	const maxStem = 49 // a name has 63 bytes
	var random [4]byte
	_, _ = rand.Read(random[:]) // it never fails
	stem := name[:strings.LastIndex(name, "_idx")]
	return &part{Schema: l.schema, Table: l.table, Name: fmt.Sprintf("%.*s_tune_%x", maxStem, stem, random), On: on}
}

func (m *Manager) isBuilt(all catalog, wanted *part) bool {
	return slices.ContainsFunc(m.record.Entries, func(e *entry) bool {
		return slices.ContainsFunc(e.Parts, func(p *part) bool {
			_, err := all.find(p)
			return err == nil && p.On == wanted.On
		})
	})
}

// Undo removes all indexes of the record that are still ours.
func (m *Manager) Undo(ctx context.Context) error {
	for _, e := range slices.Backward(m.record.Entries) {
		err := m.reconcile(ctx, e)
		if err == nil && slices.Contains([]State{building, watching, Kept}, e.State) {
			e.Evidence = nil // it is not the reason
			err = m.condemn(e, "the user has asked for that with --undo", noHold)
		}
		if err != nil {
			return err
		}
		if err := m.advance(ctx, e); err != nil {
			return err
		}
	}
	return nil
}
