package faults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/measure"
)

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// The effects of a fault are computed from the transactions of clients alone.
func TestFaultEffects(t *testing.T) {
	r := recorder{faults: []Injection{{Kind: "crash", Node: 1, From: ms(5000), To: ms(7000)}, {Kind: "pause", Node: 2, From: ms(15000), To: ms(17000)}}}
	for due := 0; due < 25_000; due += 10 {
		switch end := due + 2; {
		case due >= 5000 && due < 5400: // none until 5.4 s, and a queue then
			r.recordOutcome(ms(due), ms(5400+(due-5000)/2), nil)
		case due == 4990:
			r.recordOutcome(ms(due), ms(5010), dbserver.ErrUnknown) // under way when the node crashed
		case due == 6000:
			r.recordOutcome(ms(due), ms(6500), dbserver.ErrUnknown)
		case due == 16000:
			r.recordOutcome(ms(due), ms(16100), errors.New("conflict"))
		case due >= 17100 && due < 17120: // two of a hundred
			r.recordOutcome(ms(due), ms(due+200), nil)
		default:
			r.recordOutcome(ms(due), ms(end), nil)
		}
	}
	effects := r.effects(25*time.Second, Level{Share: 0.01})
	require.Equal(t, 50*time.Millisecond, effects.Level.Limit)
	crash, pause := effects.List[0], effects.List[1]
	near := func(want int, got time.Duration) {
		t.Helper()
		require.InDelta(t, want, got.Milliseconds(), 10)
	}
	near(400, crash.Outage)
	near(2, crash.Before.Max)
	near(400, crash.During.Max)
	near(2, crash.After.Max)
	require.InDelta(t, 100, crash.Before.Rate, 1)
	require.InDelta(t, 99.5, crash.During.Rate, 1)
	require.Equal(t, []int{2, 2, 1001}, []int{crash.Failed, crash.Unknown, crash.Begun})
	require.Equal(t, time.Second, crash.Missed, "one failure in a second is within the level")
	require.Zero(t, crash.Recovery, "it was over before the node was back")

	require.Equal(t, time.Second, pause.Missed)
	near(310, pause.Recovery) // what was due at 17.11 s
	require.Equal(t, []int{1, 0}, []int{pause.Failed, pause.Unknown})

	effects = r.effects(25*time.Second, Level{Limit: ms(1), Share: 0.5})
	require.Equal(t, 10*time.Second, effects.List[1].Missed)
}

// A p99 needs 1000 transactions, which the two seconds of a fault have from 500 a second on.
func TestFaultWindowsNameTheirStatistic(t *testing.T) {
	for gap, want := range map[int]struct{ head, cell, line string }{
		2: {"during, p99", "500/s 1 ms", `window=during\t1\t500 ops/s\t\S+ p99-ns\t3e\+07 max-ns\n`},
		4: {"during, max", "250/s 30 ms", `window=during\t1\t250 ops/s\t3e\+07 max-ns\n`},
	} {
		recorder := recorder{faults: []Injection{{Kind: "crash", Node: 1, From: ms(5000), To: ms(7000)}}}
		for due := 0; due < 15_000; due += gap {
			end := due + 1
			if due == 6000 {
				end = due + 30
			}
			recorder.recordOutcome(ms(due), ms(end), nil)
		}
		effects := recorder.effects(15*time.Second, Level{Share: 0.01})
		table := effects.Table()
		require.Equal(t, []string{want.head, want.cell}, []string{table.Columns[5].Title, table.Rows[0][5].Text.String()})
		var text strings.Builder
		effects.WriteLines(&text, "BenchmarkLoad")
		require.Regexp(t, want.line, text.String())
	}
}

// A fakeTarget writes down what happens to it.
type fakeTarget struct {
	began    time.Time
	lines    []string
	affected int
	wrong    error // of Recover
}

func (f *fakeTarget) note(what string, node uint64) error {
	f.lines = append(f.lines, fmt.Sprintf("%v %s %d", time.Since(f.began), what, node))
	return nil
}

func (f *fakeTarget) Crash(n uint64) error {
	f.affected++
	return f.note("crash", n)
}

func (f *fakeTarget) Restart(n uint64) error {
	time.Sleep(time.Second)
	return f.note("restart", n)
}

func (f *fakeTarget) Cut(from, _ uint64) error  { return f.note("cut", from) }
func (f *fakeTarget) Heal(from, _ uint64) error { return f.note("heal", from) }

func (f *fakeTarget) Begin(_ context.Context, e fault.Event) error {
	time.Sleep(3 * time.Second)
	return errors.Join(errors.New("no folder"), f.note(string(e.Kind), e.Nodes[0]))
}

func (f *fakeTarget) End(fault.Event) error         { return nil }
func (f *fakeTarget) Recover(context.Context) error { return f.wrong }

func (f *fakeTarget) Affected() int {
	n := f.affected
	f.affected = 0
	return n
}

// The kinds rotate, each fault waits for a while after the previous one is healed, and a fault without an effect does not count.
func TestFaultRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeTarget{began: time.Now(), wrong: errors.New("node 2 has ended by itself")}
		r := &recorder{target: f, customKinds: []fault.Kind{Backup}, clock: measure.StartClock(), nodes: 3}
		r.inject(t.Context(), &plan{rotation: []fault.Kind{fault.Crash, fault.OneWay, Backup}, length: 57 * time.Second}, 7)
		var faults []string
		for _, x := range r.faults {
			faults = append(faults, fmt.Sprintf("%v %v %s%s", x.From, x.To, x.Kind, x.Invalid))
		}
		require.Equal(t, []string{
			"5s 8s crash", "16s 18s one-wayit had no effect", "26s 29s backupit went wrong", "37s 40s crash",
		}, faults, f.lines)
		require.Len(t, r.errs, 5, "four of Recover, and one of the backup")
		require.Contains(t, r.errs[3], "no folder")
		require.Contains(t, f.lines[0], "5s crash ")
		again := &recorder{target: &fakeTarget{began: time.Now()}, customKinds: r.customKinds, clock: measure.StartClock(), nodes: 3}
		again.inject(t.Context(), &plan{rotation: []fault.Kind{fault.Crash, fault.OneWay, Backup}, length: 57 * time.Second}, 7)
		require.Equal(t, r.faults, again.faults, "the seed decides the nodes")
	})
}

// The faults of a phase happen once each, evenly spaced. Skipped ones are reported.
func TestFaultsOfPhases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var phases []schedule.Phase
		for _, text := range []string{"day 5m 50..100 with crash, restart", "night 1m 50 with backup,backup,backup,backup,backup"} {
			ph, err := schedule.ParsePhase(text)
			require.NoError(t, err)
			phases = append(phases, ph)
		}
		require.Equal(t, "50..100", phases[0].Rate)
		plan := new(Config).plan(phases)
		r := &recorder{target: &fakeTarget{began: time.Now()}, customKinds: []fault.Kind{Backup}, clock: measure.StartClock(), nodes: 3}
		for due := 0; due < 360; due++ {
			time.AfterFunc(time.Duration(due)*time.Second+time.Millisecond, func() { r.recordOutcome(time.Duration(due)*time.Second, time.Duration(due)*time.Second+1, nil) })
		}
		r.inject(t.Context(), plan, 7)
		time.Sleep(time.Minute)
		synctest.Wait()
		var begun []string
		for _, f := range r.faults {
			begun = append(begun, fmt.Sprintf("%v %s", f.From, f.Kind))
		}
		require.Equal(t, []string{"1m40s crash", "3m20s restart", "5m10s backup", "5m21s backup", "5m32s backup", "5m43s backup"}, begun)
		require.Equal(t, []string{"backup"}, plan.skipped())
		require.Equal(t, (163-70)+(260-170)+(360-280), len(r.outcomes), "what is due far from faults is not kept")
	})
}

// The clients that check the history add no load far from faults.
func TestHistoryClientsPauseBetweenFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{target: &fakeTarget{began: time.Now()}, clock: measure.StartClock(), nodes: 3}
		node, err := pgconn.ParseConfig("host=127.0.0.1 sslmode=disable")
		require.NoError(t, err)
		var tries [10]atomic.Int64 // by minute
		node.DialFunc = func(context.Context, string, string) (net.Conn, error) {
			tries[r.clock.Now()/time.Minute].Add(1)
			return nil, errors.New("no server")
		}
		w := &historyChecker{nodes: dbserver.Nodes{node}}
		w.start(t.Context(), r.isQuiet)
		r.inject(t.Context(), &plan{scheduled: []scheduledFault{{fault.Crash, 2 * time.Minute}}, length: time.Hour}, 7)
		time.Sleep(3 * time.Minute)
		w.stop()
		w.clients.Wait()
		for minute, isNear := range []bool{false, true, true, true, false} {
			require.Equal(t, isNear, tries[minute].Load() > 0, "minute %d", minute)
		}
	})
}

// anyFault is a target that accepts the faults of a cluster.
type anyFault struct{ fakeTarget }

func (f *anyFault) Begin(context.Context, fault.Event) error { f.affected++; return nil }
func (f *anyFault) End(fault.Event) error                    { return nil }

func TestEveryFaultOfClusterIsInjected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{target: new(anyFault), customKinds: clusterKinds, clock: measure.StartClock(), nodes: 3}
		for i, kind := range clusterKinds {
			require.True(t, r.injectOne(t.Context(), kind, 1))
			require.Empty(t, r.faults[i].Invalid, "%s: %v", kind, r.errs)
			require.GreaterOrEqual(t, r.faults[i].To-r.faults[i].From, extraDuration(kind))
		}
	})
}

// A measurement that ends heals the fault under way, and its sample does not count.
func TestFaultIsCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeTarget{began: time.Now()}
		r := &recorder{target: f, clock: measure.StartClock(), nodes: 3}
		ctx, cancel := context.WithTimeout(t.Context(), 6*time.Second)
		defer cancel()
		first := &plan{rotation: []fault.Kind{fault.Crash}, length: time.Hour}
		r.inject(ctx, first, 7)
		require.Equal(t, []string{"crash"}, first.skipped())
		require.Len(t, f.lines, 2)
		require.Contains(t, f.lines[1], "7s restart")
		require.Len(t, r.faults, 1)
		require.NotEmpty(t, r.faults[0].Invalid)

		late := &plan{scheduled: []scheduledFault{{Backup, time.Minute}}, length: time.Hour}
		r.inject(ctx, late, 7)
		require.Equal(t, []string{"backup"}, late.skipped())
	})
}

// The length that a refusal names has time for crashes. Slower faults can still leave others out, which is no pass.
func TestFaultsWithoutATurnAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		skipped := func(kinds ...fault.Kind) []string {
			plan := &plan{rotation: kinds, length: timeForFaults(firstFaultAt, kinds[:3])}
			(&recorder{target: &fakeTarget{began: time.Now()}, clock: measure.StartClock(), nodes: 3}).inject(t.Context(), plan, 7)
			return plan.skipped()
		}
		require.Empty(t, skipped(fault.Crash, fault.Crash, fault.Crash))
		require.Equal(t, []string{"one-way", "partition"}, skipped(fault.Crash, fault.Crash, fault.Crash, fault.OneWay, fault.Partition))
	})
}

// A recoveringTarget does not recover before its context ends.
type recoveringTarget struct{ fakeTarget }

func (*recoveringTarget) Recover(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestFaultPreventedByTheEndIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{target: &recoveringTarget{}, clock: measure.StartClock(), nodes: 3}
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		plan := &plan{rotation: []fault.Kind{fault.Crash}, length: 15 * time.Second}
		r.inject(ctx, plan, 7)
		require.Empty(t, r.faults)
		require.Equal(t, []string{"crash"}, plan.skipped())
	})
}
