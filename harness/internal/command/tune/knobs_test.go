package tune

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/judge/tunesearch"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
)

// knobsFor returns, for each knob of a role, its values and the statements that set and undo another one.
func knobsFor(source dbcopy.Source, settings map[string]string) (texts [][]string) {
	source.DatabaseSQL, source.UserSQL, source.Settings = `"Shop"`, "app", map[string]dbcopy.Setting{}
	for name, text := range settings {
		f := strings.Split(text+"||", "|")
		source.Settings[name] = dbcopy.Setting{Value: f[0], Context: f[1], Source: f[2], File: f[3], Type: f[4]}
	}
	knobs := knobsOf(postgresSettings, &source, 20, func(string, dbcopy.Setting) bool { return true }, func(_, value string) bool { return value != "200" })
	for _, k := range knobs {
		c := k.change(slices.IndexFunc(k.Values, func(v string) bool { return v != k.Values[k.Current] }))
		texts = append(texts, append(slices.Clone(k.Values), c.Apply, c.Undo))
	}
	return texts
}

// A role gets only statements that it may run, and a server only values that it accepts.
func TestKnobsOfAnApplicationRole(t *testing.T) {
	got := knobsFor(dbcopy.Source{}, map[string]string{"wal_compression": "off|superuser|default||bool", "effective_io_concurrency": "1|user|default"})
	const ask = "-- Set in the server's configuration, or in your provider's parameters: "
	require.Equal(t, [][]string{
		{"on", "off", ask + "wal_compression = 'on';", ask + "wal_compression = 'off';"},
		{"1", "16", `ALTER ROLE app IN DATABASE "Shop" SET effective_io_concurrency = '16';`, `ALTER ROLE app IN DATABASE "Shop" RESET effective_io_concurrency;`},
	}, got)
}

func TestKnobs(t *testing.T) {
	got := knobsFor(dbcopy.Source{IsSuperuser: true}, map[string]string{
		"fsync":                "on|sighup|default",
		"synchronous_commit":   "on|user|default",
		"effective_cache_size": "2GB|user|user",
		"shared_buffers":       "300MB|postmaster|configuration file|/data/postgresql.auto.conf",
		"work_mem":             "8MB|user|database",
		"max_wal_size":         "1GB|sighup|configuration file|/data/postgresql.conf",
		"jit":                  "on|user|default",
	})
	require.Equal(t, [][]string{
		{"300MB", "512MB", "ALTER SYSTEM SET shared_buffers = '512MB'; -- then restart the server", "ALTER SYSTEM SET shared_buffers = '300MB'; -- then restart the server"},
		{"8MB", "16MB", `ALTER DATABASE "Shop" SET work_mem = '16MB';`, `ALTER DATABASE "Shop" SET work_mem = '8MB';`},
		{"1GB", "4GB", "16GB", "ALTER SYSTEM SET max_wal_size = '4GB'; SELECT pg_reload_conf();", "ALTER SYSTEM RESET max_wal_size; SELECT pg_reload_conf();"},
		{"off", "on", `ALTER DATABASE "Shop" SET jit = 'off';`, `ALTER DATABASE "Shop" RESET jit;`},
	}, got)
}

// The scripts name flags and variables as a user sets them, and the scratch node gets only the user's own variables.
func TestKnobsOfANode(t *testing.T) {
	c := &tunedCopy{knobs: nodeKnobs(1<<30, 1, func(name string) string { return map[string]string{"GOGC": "400"}[name] })}
	var got [][]string
	for _, k := range c.knobs {
		last := k.change(len(k.Values) - 1)
		got = append(got, append(slices.Clone(k.Values), last.Apply, last.Undo))
		require.Regexp(t, sqlLine, last.Undo, "a later run must keep the script")
	}
	const restart = "-- Restart the nodes, one at a time, "
	require.Equal(t, [][]string{
		{"unset", "200", "400", "800", "3200", restart + "with GOGC=3200 in their environment", restart + "with GOGC=400 in their environment"},
		{"unset", "1", "2", restart + "with GOMAXPROCS=2 in their environment", restart + "without GOMAXPROCS in their environment"},
		{"1024MiB", "2048MiB", "4096MiB", restart + "with --memory 4096MiB", restart + "with --memory 1024MiB"},
	}, got)
	require.Equal(t, map[string]string{"GOGC": "400", "GOMAXPROCS": "", "--memory": "1024MiB"}, c.serverValues(nil))
}

// configuredCopy records the calls of Configure.
type configuredCopy struct {
	dbcopy.Copy
	calls []string
}

func (c *configuredCopy) Configure(_ context.Context, values map[string]string, restarts bool) error {
	c.calls = append(c.calls, fmt.Sprint(values, restarts))
	return nil
}

// Both runs of a pair follow a restart, or neither does.
func TestBothSidesOfAPairRestart(t *testing.T) {
	server := &configuredCopy{}
	knobs := append(nodeKnobs(0, 2, func(string) string { return "" }), knob{Name: "join_filter", Scope: perSession, Values: []string{"on", "off"}})
	l := &lab{copy: &tunedCopy{Copy: server, knobs: knobs}}
	compare := func(first, second configuration) []string {
		server.calls = nil
		l.copy.prepareComparison(first, second)
		require.NoError(t, l.apply(t.Context(), first))
		require.NoError(t, l.apply(t.Context(), second))
		return server.calls
	}
	collector, filter := configuration{knobs[0].change(1)}, configuration{knobs[2].change(1)}
	require.Empty(t, compare(nil, filter))
	require.Equal(t, []string{"map[] true", "map[GOGC:200] true"}, compare(nil, collector))
	require.Equal(t, []string{"map[GOGC:] true", "map[] true"}, compare(nil, filter), "the first run undoes the last pair's change")
	require.Empty(t, compare(filter, nil))
}

func TestLargestEffectIsJudgedFirst(t *testing.T) {
	knobs := nodeKnobs(1<<30, 2, func(string) string { return "" })
	winner := tunesearch.Winner{Configuration: []int{1, 0, 1}, Effects: []float64{0.02, 0, 0.1}}
	require.Equal(t, "--memory = 2048MiB; GOGC = 200", byEffect(knobs, winner).String())
}
