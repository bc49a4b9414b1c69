package agent

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
)

// A Usage has the meters of a host. They need Linux, and are 0 elsewhere. All but MemoryBytes only grow.
type Usage struct {
	// Busy and All are the times of the CPUs on which the agent may run, by any process.
	Busy, All time.Duration
	Quota     machineload.Quota
	// MemoryBytes are resident in the agent's processes, and DiskBytes were written by them.
	MemoryBytes, DiskBytes int64
	// NetworkBytes were sent over all interfaces, including loopback.
	NetworkBytes int64
}

var readUsage = operation[none, Usage]("usage")

// Usage reads the host's meters.
func (h *Host) Usage(ctx context.Context) (Usage, error) { return readUsage.call(ctx, h, none{}) }

// BusySince returns the share of the CPU time that was used since an earlier reading.
func (u Usage) BusySince(earlier Usage) float64 {
	return float64(u.Busy-earlier.Busy) / float64(max(u.All-earlier.All, 1))
}

func (s *server) usage(context.Context, none) (u Usage, _ error) {
	u.Busy, u.All = machineload.Read().Times()
	u.Quota = machineload.ReadQuota()
	s.mu.Lock()
	for pid := range s.processes {
		u.MemoryBytes += sumAfter(fmt.Sprintf("/proc/%d/status", pid), "VmRSS:", 0) << 10
		s.written[pid] = max(s.written[pid], sumAfter(fmt.Sprintf("/proc/%d/io", pid), "write_bytes:", 0))
	}
	for _, n := range s.written {
		u.DiskBytes += n
	}
	s.mu.Unlock()
	const sentColumn = 8
	u.NetworkBytes = sumAfter("/proc/net/dev", ":", sentColumn)
	return u, nil
}

// sumAfter adds a column of the numbers that follow a label in the lines of a file. A label must be a whole word, or a colon.
func sumAfter(file, label string, column int) (sum int64) {
	text, _ := os.ReadFile(file) // the process has ended, or this is not Linux
	for line := range strings.Lines(string(text)) {
		if before, after, ok := strings.Cut(line, label); ok && (before == "" || label == ":") {
			if words := strings.Fields(after); column < len(words) {
				n, _ := strconv.ParseInt(words[column], 10, 64)
				sum += n
			}
		}
	}
	return sum
}
