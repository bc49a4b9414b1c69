package machineload

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestQuota(t *testing.T) {
	const stat = "usage_usec 5\nnr_periods 40\nnr_throttled 30\n"
	for name, x := range map[string]struct {
		files map[string]string
		want  Quota
	}{
		"none":      {map[string]string{"proc/self/cgroup": "0::/a\n", "sys/fs/cgroup/a/cpu.max": "max 100000\n"}, Quota{}},
		"container": {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/cpu.max": "50000 100000\n", "sys/fs/cgroup/cpu.stat": stat}, Quota{0.5, 40, 30}},
		"a tighter parent": {map[string]string{
			"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/cpu.max": "400000 100000\n", "sys/fs/cgroup/a/cpu.max": "150000 100000\n", "sys/fs/cgroup/a/cpu.stat": stat,
		}, Quota{1.5, 40, 30}},
		"version 1, with the host's path": {map[string]string{
			"proc/self/cgroup": "5:cpuset:/x\n4:cpu,cpuacct:/docker/f00\n", "sys/fs/cgroup/cpu/cpu.cfs_quota_us": "200000\n",
			"sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n", "sys/fs/cgroup/cpu/cpu.stat": stat,
		}, Quota{2, 40, 30}},
		"version 1, none": {map[string]string{"proc/self/cgroup": "4:cpu:/\n", "sys/fs/cgroup/cpu/cpu.cfs_quota_us": "-1\n", "sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n"}, Quota{}},
	} {
		root := fstest.MapFS{}
		for file, text := range x.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		require.Equal(t, x.want, readQuota(root), name)
	}
	require.InDelta(t, 0.5, Quota{1, 40, 30}.ThrottledSince(Quota{1, 20, 20}), 1e-9)
}
