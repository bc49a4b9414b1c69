package liveindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// advance takes the steps of an entry until it is kept or gone.
func (m *Manager) advance(ctx context.Context, e *entry) (err error) {
	for err == nil {
		switch e.State {
		case building:
			err = m.build(ctx, e)
		case watching:
			err = m.judge(ctx, e)
		case removing:
			err = m.remove(ctx, e)
		default:
			return nil
		}
	}
	return fmt.Errorf("%s: %w", e.Title, err)
}

// enter records a new state.
func (m *Manager) enter(e *entry, state State, reason string) error {
	e.State, e.Reason = state, reason
	return m.log(e, reason)
}

// log records a step.
func (m *Manager) log(e *entry, text string) error {
	step := Step{Time: time.Now(), State: e.State, Text: text}
	e.Steps = append(e.Steps, step)
	m.changed[e] = true
	if err := m.record.save(); err != nil {
		return err
	}
	m.OnStep(e.Title, step)
	return nil
}

// run records statements, and then runs them.
func (m *Manager) run(ctx context.Context, e *entry, statements ...string) error {
	if err := m.log(e, strings.Join(statements, "; ")); err != nil {
		return err
	}
	m.OnWait(string(e.State) + " " + e.Title + ",")
	onWait := func(sessions string) {
		m.OnStep(e.Title, Step{Time: time.Now(), State: e.State, Text: "it waits for " + sessions})
	}
	return m.session.withPath(ctx, e.SearchPath, func() error { return m.session.alter(ctx, statements, onWait) })
}

// retry calls step again if it has given way.
func retry(ctx context.Context, step func() error) error {
	for attempt := 1; ; attempt++ {
		if err := step(); !errors.Is(err, errInTheWay) || attempt == maxAttempts || !pace.Sleep(ctx, attemptPause) {
			return err
		}
	}
}

// build builds the missing parts of an entry, and checks their real size.
func (m *Manager) build(ctx context.Context, e *entry) error {
	var err error
	for _, p := range e.Parts {
		if err == nil && p.Definition == "" {
			err = retry(ctx, func() error { return m.buildPart(ctx, e, p) })
		}
	}
	if err == nil && e.NeedsAnalyze {
		err = retry(ctx, func() error { return m.run(ctx, e, "ANALYZE "+e.Table) })
	}
	switch {
	case err != nil && ctx.Err() != nil: // writers would maintain an invalid index until the next run
		if err := m.condemn(e, "its build was interrupted", noHold); err != nil {
			return err
		}
		return cmp.Or(m.remove(cli.UntilSecondInterrupt(ctx), e), err)
	case err != nil && m.IsConnected(ctx):
		m.isIncomplete = true
		return m.condemn(e, "its build failed: "+m.Redact(err).Error(), shortHold)
	case err != nil:
		return err
	}
	all, err := m.session.readCatalog(ctx)
	if err != nil {
		return err
	}
	ours, _ := all.owned(e)
	e.Bytes = ours.bytes()
	if objection := m.checkLimits(all, e); objection != "" {
		return m.condemn(e, objection, shortHold)
	}
	return m.enter(e, watching, "it is built, with "+FormatBytes(e.Bytes))
}

// buildPart takes whichever steps a part still needs.
func (m *Manager) buildPart(ctx context.Context, e *entry, p *part) error {
	x, err := m.lookUp(ctx, p)
	if err == nil && !x.isValid { // the rest of a failed build
		err = cmp.Or(m.run(ctx, e, "DROP INDEX CONCURRENTLY IF EXISTS "+p.qualifiedName()), errGone)
	}
	if errors.Is(err, errGone) {
		err = m.run(ctx, e, fmt.Sprintf("CREATE INDEX CONCURRENTLY %s ON %s", p.Name, p.On), fmt.Sprintf("COMMENT ON INDEX %s IS '%s'", p.qualifiedName(), mark(p.Name)))
	}
	if err != nil {
		return err
	}
	x, err = m.lookUp(ctx, p)
	p.Definition = x.definition
	return err
}

func (m *Manager) lookUp(ctx context.Context, p *part) (stored, error) {
	all, err := m.session.readCatalog(ctx)
	if err != nil {
		return stored{}, err
	}
	return all.find(p)
}

// judge watches the application with the index, and decides.
func (m *Manager) judge(ctx context.Context, e *entry) error {
	sc, err := m.session.scopeOf(ctx, e.Table)
	if err != nil {
		return err
	}
	m.OnWait("watching the application with " + e.Title + ",")
	pace.Sleep(ctx, m.Watch/batches) // the index is not cached yet, and the build's writes are not flushed
	first, err := m.countUses(ctx, e, sc)
	if err != nil {
		return err
	}
	after := newWindow()
	for {
		if err := m.extend(ctx, after, sc); err != nil {
			return err
		}
		if err := m.reconcile(ctx, e); err != nil || e.State != watching {
			return err
		}
		last, err := m.countUses(ctx, e, sc)
		if err != nil {
			return err
		}
		u, err := m.useBetween(ctx, e, first, last)
		if err != nil {
			return err
		}
		v, reason, evidence := compare(e.Before, after, u)
		evidence.Scans = last.scans
		e.Evidence = evidence
		switch {
		case v == helps:
			e.Before = nil
			e.Uses, e.UsedAt = last.total(), time.Now()
			return m.enter(e, Kept, reason)
		case v == useless:
			return m.condemn(e, reason, longHold)
		case after.Batches >= maxWindows*batches:
			m.isIncomplete = m.isIncomplete || len(evidence.Statements) == 0
			return m.condemn(e, reason+"; a longer --watch may show more", shortHold)
		}
	}
}

// removeIfIdle condemns a kept index that nothing has used for MaxIdle. A counter that was reset may hide a use, and so may a standby.
func (m *Manager) removeIfIdle(ctx context.Context, e *entry) error {
	sc, err := m.session.scopeOf(ctx, e.Table)
	if err != nil {
		return err
	}
	uses, err := m.countUses(ctx, e, sc)
	if err != nil {
		return err
	}
	standbys, err := sqlrows.Query(ctx, m.session.conn, "select pid from pg_stat_replication")
	switch idle := time.Since(e.UsedAt); {
	case err != nil:
		return err
	case uses.total() != e.Uses || len(standbys) > 0:
		e.Uses, e.UsedAt = uses.total(), time.Now()
		return m.record.save()
	case idle >= m.MaxIdle:
		return m.condemn(e, "no statement has used it for "+cli.Clock(idle), shortHold)
	}
	return nil
}

// condemn records that an index is to be removed.
func (m *Manager) condemn(e *entry, reason string, h hold) error {
	e.Before = nil
	m.setHold(e, h)
	return m.enter(e, removing, reason)
}

// remove drops the parts of an entry that are ours.
func (m *Manager) remove(ctx context.Context, e *entry) error {
	reason := e.Reason
	for _, p := range e.Parts {
		err := retry(ctx, func() error {
			all, err := m.session.readCatalog(ctx)
			if err != nil {
				return err
			}
			_, whyNot := all.find(p)
			if whyNot == nil {
				return m.run(ctx, e, "DROP INDEX CONCURRENTLY IF EXISTS "+p.qualifiedName())
			}
			if !errors.Is(whyNot, errGone) {
				reason += fmt.Sprintf("; %s stays, as %v", p.Name, whyNot)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return m.enter(e, Removed, reason)
}
