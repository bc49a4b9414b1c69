package agent

import (
	"context"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
)

// A Usage has the meters of a host. They need Linux, and are 0 elsewhere. All but MemoryBytes only grow.
type Usage struct {
	// Busy and All are the times of the Processors on which the agent may run, by any process. Own is that of the agent and its processes.
	Busy, All, Own time.Duration
	Processors     int
	Quota          machineload.Quota
	// MemoryBytes are resident in the agent's processes, and DiskBytes were written to all block devices.
	MemoryBytes, DiskBytes int64
	// NetworkBytes were sent over all interfaces, including loopback.
	NetworkBytes int64
}

var readUsage = operation[none, Usage]("usage")

// Usage reads the host's meters.
func (h *Host) Usage(ctx context.Context) (Usage, error) { return readUsage.call(ctx, h, none{}) }

// A Reading has the usage of some hosts at a time: nil for one that has not answered, or has no meters.
type Reading struct {
	At    time.Time
	Usage []*Usage
}

// Read reads the meters of all hosts at the same time.
func (all Hosts) Read(ctx context.Context, timeout time.Duration) Reading {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r := Reading{time.Now(), make([]*Usage, len(all))}
	var asking sync.WaitGroup
	for i, h := range all {
		asking.Go(func() {
			if u, err := h.Usage(ctx); err == nil && u.All > 0 {
				r.Usage[i] = &u
			}
		})
	}
	asking.Wait()
	return r
}

// A Resource is something that a host uses, as charts show it.
type Resource struct {
	Title, Unit string
	meter       func(*Usage) float64
	isLevel     bool // or else the meter only grows, and the chart has its rate
}

// Resources are those that a Usage has.
var Resources = []Resource{
	{"Busy CPUs", "cores", func(u *Usage) float64 { return u.Busy.Seconds() }, false},
	{"Memory", "B", func(u *Usage) float64 { return float64(u.MemoryBytes) }, true},
	{"Disk writes", "B/s", func(u *Usage) float64 { return float64(u.DiskBytes) }, false},
	{"Network, sent", "B/s", func(u *Usage) float64 { return float64(u.NetworkBytes) }, false},
}

// Between returns what a host has used between two readings, or NaN if that is unknown.
func (r Resource) Between(before, after Reading, host int) float64 {
	switch {
	case before.Usage == nil || before.Usage[host] == nil || after.Usage[host] == nil:
		return math.NaN()
	case r.isLevel:
		return r.meter(after.Usage[host])
	}
	return (r.meter(after.Usage[host]) - r.meter(before.Usage[host])) / after.At.Sub(before.At).Seconds()
}

// Labels returns the names of the hosts with their numbers, since a name can be given twice.
func (all Hosts) Labels() (labels []string) {
	for i, h := range all {
		labels = append(labels, fmt.Sprintf("%d: %s", i+1, h.Name))
	}
	return labels
}

// BusySince returns the share of the CPU time that was used since an earlier reading.
func (u Usage) BusySince(earlier Usage) float64 {
	return float64(u.Busy-earlier.Busy) / float64(max(u.All-earlier.All, 1))
}

func (s *server) usage(context.Context, none) (u Usage, _ error) {
	u.Busy, u.All, u.Processors = machineload.Read().Times()
	u.Quota, u.Own = machineload.ReadQuota(), machineload.ProcessTime(os.Getpid())
	s.mu.Lock()
	for pid := range s.processes {
		u.MemoryBytes += sumAfter(fmt.Sprintf("/proc/%d/status", pid), "VmRSS:", 0) << 10
		s.used[pid] = max(s.used[pid], machineload.ProcessTime(pid))
	}
	for _, cpu := range s.used {
		u.Own += cpu
	}
	s.mu.Unlock()
	// The write_bytes of a process would count a whole folio of the page cache for each small write.
	u.DiskBytes = sumAfter("/proc/vmstat", "pgpgout", 0) << 10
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
