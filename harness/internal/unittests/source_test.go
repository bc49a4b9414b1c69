package unittests_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/sqlload/source"
)

func TestSourceWorkloadPaths(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("old.load", 0o700))
	for arg, want := range map[string][2]string{
		"shop.LOAD": {"shop.LOAD", ""}, "shop.load/reads": {"shop.load", "reads"}, "ycsb/a": {"ycsb", "a"},
		"old.load/shop.load": {"old.load/shop.load", ""}, "old.load/shop.load/reads": {"old.load/shop.load", "reads"}, "old.load/a.sql": {},
	} {
		name, mix, _ := source.CutWorkload(arg)
		require.Equal(t, want, [2]string{name, mix}, arg)
	}
}
