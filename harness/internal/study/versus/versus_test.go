package versus

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
	"github.com/phantomdb/phantomdb/harness/internal/present/pagetest"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// compared is a comparison of two servers of which the second one stops at 300 transactions a second.
func compared(t *testing.T) *Comparison {
	t.Helper()
	mix, err := load.NewMix(load.Kind{Name: "order", Weight: 1})
	require.NoError(t, err)
	p := loadrun.Config{Source: source.Source{Mix: mix}, Clients: 5, Length: time.Second}
	result := func(latency time.Duration) *loadtest.Result {
		h := new(measure.Histogram)
		for range 2000 {
			h.Record(latency)
		}
		return &loadtest.Result{Latency: h, Elapsed: time.Second}
	}
	durable := map[string]string{"fsync": "on", "synchronous_commit": "on", "default_transaction_isolation": "read committed"}
	return &Comparison{Config: p, Rounds: 2, Rates: []float64{100, 500}, compared: []*side{
		{name: "one", run: loadrun.New(p, dbserver.Info{}), server: dbserver.Info{Version: "PostgreSQL 15", Settings: maps.Clone(durable), Copies: 1}, capacities: []float64{1000, 800},
			runs: []rounds{{result(time.Millisecond), result(3 * time.Millisecond)}, {result(2 * time.Millisecond), result(2 * time.Millisecond)}}},
		{name: "<two>", run: loadrun.New(p, dbserver.Info{}), server: dbserver.Info{Version: "PostgreSQL 15", Settings: maps.Clone(durable), Copies: 1}, capacities: []float64{300, 320},
			runs: []rounds{{result(4 * time.Millisecond), result(4 * time.Millisecond)}, nil}},
	}}
}

func TestComparisonOfServers(t *testing.T) {
	v := compared(t)
	table := v.table()
	require.Equal(t, []string{"<two> does 0.346 times the transactions of one (0.0557 to 2.15 with 95 % confidence)"}, table.Ratios)
	cells := map[string][]string{}
	for _, r := range table.Figures {
		cells[r.Name] = r.Cells
	}
	require.Equal(t, []string{"2 ms", "4 ms"}, cells["p50 at 100"])
	require.Equal(t, []string{"2 ms", "above its capacity"}, cells["p99 at 500"])

	record := v.Record()
	require.Equal(t, table.Ratios[0], record.Sentence)
	require.InDelta(t, 4e6, record.Servers[1].Rounds[0].Figures["p50-ns"], 1e5)
	_, err := json.Marshal(record)
	require.NoError(t, err)

	var page, text bytes.Buffer
	require.NoError(t, v.PublishedDocument().WriteHTML(&page))
	require.NotContains(t, page.String(), "<two>")
	_, data, _ := strings.Cut(page.String(), `<script type="application/json">`)
	var shown livepage.LoadChart
	require.NoError(t, json.NewDecoder(strings.NewReader(data)).Decode(&shown))
	require.Equal(t, "<two>", shown.Lines[1].Name)
	require.Equal(t, []float64{100, 500}, shown.Rates)
	require.InDelta(t, 4e6, shown.Lines[1].Nanos[0], 1e5)
	require.True(t, math.IsNaN(shown.Lines[1].Nanos[1]))
	v.WriteBenchmarkText(&text)
	require.Regexp(t, regexp.MustCompile(`(?m)^BenchmarkLoad/script=order/clients=5/server=one/rate=100\t2000\t`), text.String())
}

// The errors of a server can quote rows.
func TestOnlyTheTerminalGetsWholeErrors(t *testing.T) {
	v := compared(t)
	v.compared[0].run.Result.InternalError = `ERROR: bad value "swordfish" (SQLSTATE XX000)`
	var text, files bytes.Buffer
	v.Document().Print(&cli.Console{Out: &text})
	require.Regexp(t, `^wrong: one: .*swordfish.*\n.*\n\nno ratio of <two> to one`, text.String())
	require.NoError(t, v.PublishedDocument().WriteHTML(&files))
	require.NoError(t, json.NewEncoder(&files).Encode(v.Record()))
	v.WriteBenchmarkText(&files)
	require.NotContains(t, files.String(), "swordfish")
}

// Servers that do not promise the same get no ratio.
func TestNoRatioOfUnequalServers(t *testing.T) {
	for want, change := range map[string]func(*side){
		"a commit waits for 3 and 1 copies":                        func(x *side) { x.server.Copies = 3 },
		"how many copies a commit waits for is not known":          func(x *side) { x.server.Copies = 0 },
		`fsync is "off" and "on"`:                                  func(x *side) { x.server.Settings = map[string]string{"fsync": "off"} },
		`default_transaction_isolation is "" and "read committed"`: func(x *side) { delete(x.server.Settings, "default_transaction_isolation") },
	} {
		v := compared(t)
		change(v.compared[1])
		require.Equal(t, []string{"no ratio of <two> to one: " + want}, v.ratios())
	}
}

// Two servers that do not report a guarantee count as unequal, unless the user states it with --assume.
func TestAssumedGuarantees(t *testing.T) {
	v := compared(t)
	for _, x := range v.compared {
		delete(x.server.Settings, "fsync")
	}
	require.Equal(t, []string{"no ratio of <two> to one: fsync is not known"}, v.ratios())
	v.compared[1].server.Copies = 0
	for _, x := range v.compared {
		require.NoError(t, x.assume(Assumption{setting: "fsync", value: "on"}))
		require.NoError(t, x.assume(Assumption{setting: "copies", value: "1"}))
	}
	require.Contains(t, v.ratios()[0], "0.346 times")
	require.Contains(t, v.facts(), row{"copies", []string{"1", "1 (assumed)"}})
	require.ErrorContains(t, v.compared[0].assume(Assumption{setting: "copies", value: "3"}), "the server reports 1")
}

func TestSyncThatStopsAtDriveCacheHasNoRatio(t *testing.T) {
	describe := func(platform, syncMethod string) dbserver.Info {
		answers := map[string]string{
			"select version()": "PostgreSQL 15.18" + platform, "show wal_sync_method": syncMethod,
			"show fsync": "on", "show synchronous_commit": "on", "show default_transaction_isolation": "read committed",
		}
		return dbserver.Describe(func(sql string) string { return cmp.Or(answers[sql], "1") }, false) // one copy
	}
	const macOS, windows = " (Homebrew) on aarch64-apple-darwin24.4.0", ", compiled by Visual C++ build 1944, 64-bit"
	linux := describe(" on x86_64-pc-linux-gnu", "open_datasync")
	require.Empty(t, guaranteeDifference(linux, describe(macOS, "fsync_writethrough")))
	require.Empty(t, guaranteeDifference(linux, describe(windows, "fsync")))
	require.Contains(t, guaranteeDifference(linux, describe(macOS, "fsync")), "drive's cache")
	require.Contains(t, guaranteeDifference(linux, describe(windows, "open_datasync")), "drive's cache")
}

func TestComparisonReportsMissingResults(t *testing.T) {
	v := compared(t)
	require.Equal(t, cli.StatusOK, v.Status())
	v.compared[0].capacityRuns = []*loadtest.Result{{Latency: new(measure.Histogram)}}
	v.compared[0].capacityRuns[0].Errors.Add(errors.New("refused"))
	for _, r := range v.compared[0].runs[1] {
		r.Errors.Add(errors.New("refused"))
		r.Invalid = "the generator was late"
	}
	require.Contains(t, v.table().Ratios, "one: failed: 3 x refused")
	require.Equal(t, cli.StatusMissing, v.Status())
}

func TestWrongServerHasNoRatio(t *testing.T) {
	for _, breaks := range []func(*side){
		func(x *side) { x.run.Result.InternalError = "XX000" },
		func(x *side) { x.run.Result.Checks = []*datacheck.Check{{Text: "constant", Violation: "it had grown"}} },
	} {
		v := compared(t)
		x := v.compared[0]
		breaks(x)
		require.Equal(t, cli.StatusMiss, v.Status())
		require.Equal(t, []string{"no ratio of <two> to one: the results of one are wrong"}, v.ratios())
		require.Len(t, v.table().Checks, 1)
	}
	v := compared(t)
	v.compared[0].run.Result.Checks = []*datacheck.Check{{Text: "constant", Unanswered: "no answer"}}
	require.Equal(t, cli.StatusMissing, v.Status())
	require.Contains(t, v.table().Ratios, "one: not evaluated: constant: no answer")
}

func TestRequestedRateAboveCapacity(t *testing.T) {
	v := compared(t)
	v.HasRates = true
	require.Contains(t, v.table().Ratios, "<two> was not measured at 500: its capacity is only 310 transactions per second")
	var text bytes.Buffer
	v.WriteBenchmarkText(&text)
	set := results.Read("out.txt", &text)
	last := set.Samples[len(set.Samples)-1]
	require.True(t, last.Invalid)
	require.Contains(t, last.Name, "server=<two>/rate=500")
	require.Len(t, set.Skips, 1)
	require.Equal(t, cli.StatusOK, v.Status())
	for _, r := range v.compared[0].runs[1] {
		r.Overloaded = "they waited"
	}
	require.Equal(t, cli.StatusMissing, v.Status())
	v.compared[0].runs[1] = nil
	require.Equal(t, cli.StatusMissing, v.Status(), "no server was measured at 500")
}

// The table says why a p99 is missing or misleading, and the chart has no point for it.
func TestUnreliablePercentilesOfServers(t *testing.T) {
	keep := func(n int) func(*loadtest.Result) {
		return func(r *loadtest.Result) {
			r.Latency = new(measure.Histogram)
			for range n {
				r.Latency.Record(4 * time.Millisecond)
			}
		}
	}
	for want, change := range map[string]func(*loadtest.Result){
		"4 ms":                keep(500), // both rounds together have enough
		"too few: 10 of 1000": keep(5),
		"4 ms, overloaded":    func(r *loadtest.Result) { r.Overloaded = "they waited" },
		"20 % failed":         func(r *loadtest.Result) { r.Dropped = 500 },
	} {
		v := compared(t)
		for _, r := range v.compared[1].runs[0] {
			change(r)
		}
		figures := v.table().Figures
		require.Equal(t, row{"p99 at 100", []string{"2 ms", want}}, figures[2])
		require.Equal(t, strings.HasPrefix(want, "too few"), figures[3].Name == "mean at 100")
		require.Equal(t, want != "4 ms", math.IsNaN(v.loadChart().Lines[1].Nanos[0]), want)
		require.Equal(t, cli.StatusOK, v.Status())
	}
}

func TestRoutesOfServers(t *testing.T) {
	v := compared(t)
	for i, host := range []string{"/run/postgresql", "127.0.0.1"} {
		v.compared[i].config.Nodes = dbserver.Nodes{{Host: host}}
	}
	v.compared[1].startedCopies = 3
	require.Contains(t, v.facts(), row{"reached through", []string{"Unix socket", "TCP"}})
	require.Contains(t, v.facts(), row{"between its nodes", []string{"", "loopback"}})
	v.Latency = 2 * time.Millisecond
	require.Contains(t, v.facts(), row{"between its nodes", []string{"", "2ms per round trip"}})
}

// Each server is first in some round, and rates are round numbers below the highest capacity.
func TestOrderOfServersRotates(t *testing.T) {
	v := compared(t)
	var order []string
	require.NoError(t, v.runRounds(t.Context(), func(_ int, x *side) error { order = append(order, x.name); return nil }))
	require.Equal(t, []string{"one", "<two>", "<two>", "one"}, order)
	require.Equal(t, []float64{90, 270, 450, 630, 810}, v.chooseRates())
	v.compared[1].capacities = []float64{100}
	require.Equal(t, []float64{30, 70, 90, 270, 450, 630, 810}, v.chooseRates(), "a slow server has a curve too")
	ctx, cancel := context.WithCancel(t.Context())
	require.ErrorIs(t, v.runRounds(ctx, func(int, *side) error { cancel(); return nil }), context.Canceled)
}

func TestServersOfArguments(t *testing.T) {
	s := Servers{
		PhantomDB: func(context.Context, *cli.Console, faults.Options) (faults.Cluster, error) {
			return nil, errors.New("no cluster here")
		},
		PostgreSQL: func(context.Context, int64) (string, func(), error) { return "host=db0 user=postgres", func() {}, nil },
	}
	for arg, want := range map[string]string{
		"postgres": "postgres", "127.0.0.1:5432": "127.0.0.1:5432", "old=127.0.0.1:5432": "old", "crdb=postgres://root:secret@db1:26257/x": "crdb",
		"postgres://me:secret@db1:26257/x": "db1:26257", "host=db1 port=5433": "db1:5433",
	} {
		x, err := new(Comparison).open(t.Context(), nil, s, arg)
		require.NoError(t, err, arg)
		require.Equal(t, want, x.name, arg)
		require.Len(t, x.config.Nodes, 1, arg)
	}
	for arg, want := range map[string]string{
		"phantomdb:0": "expected 1 to 50 nodes", "phantomdb": "no cluster here", "a=://": "a: ",
	} {
		_, err := new(Comparison).open(t.Context(), nil, s, arg)
		require.ErrorContains(t, err, want, arg)
	}
}

// cutScript reports the width of the page, and how many of its tables must be scrolled sideways.
const cutScript = `addEventListener("load", () => parent.postMessage(document.documentElement.scrollWidth + " px, cut: " +
	[...document.querySelectorAll(".scroll")].filter((e) => e.scrollWidth > e.clientWidth).length, "*"));`

func TestVersusPageInChromium(t *testing.T) {
	slowtest.Mark(t)
	chromium := pagetest.Browser(t)
	v := compared(t)
	v.compared = slices.Repeat(v.compared, 3)
	var page bytes.Buffer
	require.NoError(t, v.PublishedDocument().WriteHTML(&page))
	require.Equal(t, []string{"390 px, cut: 0", "768 px, cut: 0"}, pagetest.Open(t, chromium, page.String(), cutScript, false, 390, 768))
}

func TestIncompleteComparisonOpensWithNoRatio(t *testing.T) {
	v := compared(t)
	require.Contains(t, v.Document().Headline, "times")
	for _, x := range v.compared {
		x.runs[0] = nil
	}
	require.Equal(t, cli.StatusMissing, v.Status())
	require.Equal(t, "no verdict: the comparison is incomplete", v.Document().Headline)
}
