package serve

import (
	"context"
	"os"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
)

// deferSysmon stops the Go runtime's monitor thread from preempting others, until ctx ends. While threads block in syncs, it wakes every
// 20 µs, and causes half of a node's context switches. Under SCHED_BATCH it keeps its weight, and runs on an idle CPU or at the next
// switch. A lower weight gains little more, and could delay the preemption of goroutines, and so Raft's heartbeats.
func deferSysmon(ctx context.Context) {
	const sysmon = 1 // the first thread that the runtime starts
	first := threadsByAge()
	if len(first) <= sysmon || !changePolicy(first[sysmon], unix.SCHED_NORMAL, unix.SCHED_BATCH) {
		return // the operator has chosen another policy, or a sandbox forbids it
	}
	defer changePolicy(first[sysmon], unix.SCHED_BATCH, unix.SCHED_NORMAL)
	// The monitor starts the threads that replace blocked ones, and they inherit its policy.
	for checked := 0; ctx.Err() == nil; pace.Sleep(ctx, consensus.UntilPulse(time.Second)) {
		started, _ := runtime.ThreadCreateProfile(nil)
		if started == checked {
			continue
		}
		threads := threadsByAge()
		checked = min(started, len(threads)) // the runtime counts a thread before it exists
		for _, thread := range threads {
			if thread != first[sysmon] {
				changePolicy(thread, unix.SCHED_BATCH, unix.SCHED_NORMAL)
			}
		}
	}
}

// changePolicy reports whether a thread had one scheduling policy, and now has the other.
func changePolicy(thread int, from, to uint32) bool {
	attr, err := unix.SchedGetAttr(thread, 0)
	if err != nil || attr.Policy != from {
		return false
	}
	return unix.SchedSetAttr(thread, &unix.SchedAttr{Policy: to, Nice: attr.Nice}, 0) == nil
}

// threadsByAge returns the IDs of the threads of this process, the oldest first.
func threadsByAge() (threads []int) {
	dir, err := os.Open("/proc/self/task") // os.ReadDir would sort by name
	if err != nil {
		return nil
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(0)
	for _, name := range names {
		if thread, err := strconv.Atoi(name); err == nil {
			threads = append(threads, thread)
		}
	}
	return threads
}
