package phantomdb

import (
	"math"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestMemoryHigh(t *testing.T) {
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("1:cpu:/other\n0::/system.slice/phantomdb.service\n")}}
	require.Equal(t, uint64(math.MaxUint64), memoryHigh(root))
	for _, x := range []struct {
		dir, text string
		want      uint64
	}{
		{"system.slice/phantomdb.service/", "max\n", math.MaxUint64},
		{"system.slice/phantomdb.service/", "3000\n", 3000},
		{"system.slice/", "4000\n", 3000},
		{"", "2000\n", 2000},
	} {
		root["sys/fs/cgroup/"+x.dir+"memory.high"] = &fstest.MapFile{Data: []byte(x.text)}
		require.Equal(t, x.want, memoryHigh(root), x)
	}
}
