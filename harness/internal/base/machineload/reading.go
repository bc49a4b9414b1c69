package machineload

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"
)

const (
	// Unit is the unit of a benchmark line that has the share of other programs.
	Unit = "other-cpu"
	// Busy is the share from which other programs distort times. The kernel's own work for a benchmark, such as that of
	// a journal, stays below it.
	Busy = 0.15
	// tick is the unit of /proc/stat, and minWindow the least time between two readings for a share.
	tick, minWindow = 10 * time.Millisecond, 15 * tick
)

// A Reading has the times of the processors on which this process may run. The zero value means that they are unknown.
type Reading struct {
	processors int
	total      time.Duration // idle or not
	own        time.Duration
	others     time.Duration // of other processes, and of other guests of the hypervisor
}

// parseStat sums up the lines of /proc/stat for the allowed processors. own is the CPU time of this process.
func parseStat(text string, allowed func(cpu int) bool, own time.Duration) Reading {
	const idle, iowait, steal = 4, 5, 8 // the fields after steal are parts of earlier ones
	r := Reading{own: own, others: -own}
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) <= steal || !strings.HasPrefix(line, "cpu") {
			continue
		}
		if cpu, err := strconv.Atoi(f[0][len("cpu"):]); err != nil || !allowed(cpu) {
			continue
		}
		r.processors++
		for i := 1; i <= steal; i++ {
			ticks, _ := strconv.ParseInt(f[i], 10, 64) // the kernel prints numbers
			if r.total += time.Duration(ticks) * tick; i != idle && i != iowait {
				r.others += time.Duration(ticks) * tick
			}
		}
	}
	return r
}

// Times returns the time in which the processors were busy, their whole time, and their number.
func (r Reading) Times() (busy, all time.Duration, processors int) {
	return r.own + r.others, r.total, r.processors
}

// FamilyTime returns the CPU time of the parent of a process and of all its children, also those that have ended. It is 0 unless the parent
// has a name, which guards against the pid of another namespace.
func FamilyTime(pid int, name string) time.Duration {
	parent := readProcess(pid).parent
	head := readProcess(parent)
	if head.name != name {
		return 0
	}
	sum := head.own + head.ended
	entries, _ := os.ReadDir("/proc") // the parent has been read there
	for _, e := range entries {
		if p := readProcess(int(number(e.Name()))); p.parent == parent {
			sum += p.own
		}
	}
	return sum
}

type process struct {
	name       string
	parent     int
	own, ended time.Duration // its CPU time, and that of the children that it has waited for
}

// readProcess returns the zero process if there is none.
func readProcess(pid int) process {
	const parent, user, system, childUser, childSystem = 1, 11, 12, 13, 14 // after the name, which may have spaces
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	end := bytes.LastIndexByte(text, ')')
	f := strings.Fields(string(text[end+1:]))
	if end < 0 || len(f) <= childSystem {
		return process{}
	}
	ticks := func(a, b int) time.Duration { return time.Duration(number(f[a])+number(f[b])) * tick }
	return process{string(text[bytes.IndexByte(text, '(')+1 : end]), int(number(f[parent])), ticks(user, system), ticks(childUser, childSystem)}
}

// OthersSince returns the share of this process's GOMAXPROCS processors that other programs took since an earlier reading.
// They take nothing while they leave that many free, as on the large host of a small container. ok is false if a reading
// is unknown, or if the time between them is too short to tell.
func (r Reading) OthersSince(earlier Reading) (share float64, ok bool) {
	return r.othersSince(earlier, runtime.GOMAXPROCS(0))
}

func (r Reading) othersSince(earlier Reading, procs int) (share float64, ok bool) {
	if r.processors != earlier.processors {
		return 0, false
	}
	return OthersShare(r.others-earlier.others, r.total-earlier.total, r.processors, procs)
}

// OthersShare is OthersSince for the times of some processors, of which a program could use procs.
func OthersShare(others, total time.Duration, processors, procs int) (share float64, ok bool) {
	if processors == 0 || total < time.Duration(processors)*minWindow {
		return 0, false
	}
	free := float64(processors) * (1 - float64(others)/float64(total))
	return min(max(1-free/float64(min(procs, processors)), 0), 1), true
}
