package machineload

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// A Quota is the tightest CPU quota among the control groups of this process, with its counters. The zero value means that there is none.
type Quota struct {
	CPUs float64
	// Periods are those in which the group ran, and Throttled those in which it used up its quota.
	Periods, Throttled int64
}

// ReadQuota reads the quota.
func ReadQuota() Quota { return readQuota(os.DirFS("/")) }

// ThrottledSince returns the share of the periods since an earlier reading in which the quota stopped the group.
func (q Quota) ThrottledSince(earlier Quota) float64 {
	return float64(q.Throttled-earlier.Throttled) / float64(max(q.Periods-earlier.Periods, 1))
}

func readQuota(root fs.FS) (tightest Quota) {
	words := func(file string) []string {
		text, _ := fs.ReadFile(root, file) // a missing file has no words
		return strings.Fields(string(text))
	}
	for _, line := range words("proc/self/cgroup") {
		parts, mount := strings.SplitN(line, ":", 3), "sys/fs/cgroup"
		if len(parts) < 3 {
			continue
		}
		if slices.Contains(strings.Split(parts[1], ","), "cpu") { // version 1 has a mount for each controller
			mount += "/cpu"
		} else if parts[1] != "" {
			continue
		}
		// A container may see the path of its host, while its own group is the root of the mount.
		for dir := path.Join(mount, parts[2]); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
			limit := slices.Concat(words(dir+"/cpu.max"), words(dir+"/cpu.cfs_quota_us"), words(dir+"/cpu.cfs_period_us"))
			if len(limit) != 2 || number(limit[0]) <= 0 || number(limit[1]) <= 0 { // "max" or -1: no quota
				continue
			}
			if cpus := float64(number(limit[0])) / float64(number(limit[1])); tightest.CPUs == 0 || cpus < tightest.CPUs {
				stat := words(dir + "/cpu.stat")
				tightest = Quota{cpus, valueAfter(stat, "nr_periods"), valueAfter(stat, "nr_throttled")}
			}
		}
	}
	return tightest
}

// number returns 0 for another text.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

func valueAfter(words []string, key string) int64 {
	if i := slices.Index(words, key); i >= 0 && i+1 < len(words) {
		return number(words[i+1])
	}
	return 0
}
