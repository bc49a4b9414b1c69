package tune

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKnobs(t *testing.T) {
	knobs := knobsOf(postgresSettings, map[string]setting{
		"fsync":                {"on", "sighup", "default", ""},
		"synchronous_commit":   {"on", "user", "default", ""},
		"effective_cache_size": {"2GB", "user", "user", ""},
		"shared_buffers":       {"300MB", "postmaster", "configuration file", "/data/postgresql.auto.conf"},
		"work_mem":             {"8MB", "user", "database", ""},
		"max_wal_size":         {"1GB", "sighup", "configuration file", "/data/postgresql.conf"},
		"jit":                  {"on", "user", "default", ""},
	}, 20, func(setting) bool { return true })
	var got [][]string
	for _, k := range knobs {
		c := k.change(slices.IndexFunc(k.Values, func(v string) bool { return v != k.Values[k.Current] }), `"Shop"`)
		got = append(got, append(slices.Clone(k.Values), c.Apply, c.Undo))
	}
	require.Equal(t, [][]string{
		{"300MB", "512MB", "ALTER SYSTEM SET shared_buffers = '512MB'; -- then restart the server", "ALTER SYSTEM SET shared_buffers = '300MB'; -- then restart the server"},
		{"8MB", "16MB", `ALTER DATABASE "Shop" SET work_mem = '16MB';`, `ALTER DATABASE "Shop" SET work_mem = '8MB';`},
		{"1GB", "4GB", "16GB", "ALTER SYSTEM SET max_wal_size = '4GB'; SELECT pg_reload_conf();", "ALTER SYSTEM RESET max_wal_size; SELECT pg_reload_conf();"},
		{"off", "on", `ALTER DATABASE "Shop" SET jit = 'off';`, `ALTER DATABASE "Shop" RESET jit;`},
	}, got)

	pool := newPool(knobs, rand.New(rand.NewPCG(1, 1)))
	require.Len(t, pool, 2*2*3*2-1, "all but the current configuration")
	require.Equal(t, []float64{0, 1, 1, 0}, pool[0], "the usual advice")
}
