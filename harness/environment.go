package harness

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/disk"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// probeEnvironment describes the machine, and measures its processor, the disk of dir and the loopback
// interface. That takes about 80 ms on a disk that syncs in 150 us. Fields that cannot be determined are
// absent.
func probeEnvironment(dir string) artifact.Environment {
	now := time.Now()
	e := artifact.Environment{
		Schema: artifact.Schema,
		// Sortable by time, and unique for processes that start at the same time.
		ID:    now.UTC().Format("20060102T150405") + "-" + strings.ToLower(rand.Text()[:8]),
		Start: now, Cores: runtime.NumCPU(), Procs: runtime.GOMAXPROCS(0),
		OS: runtime.GOOS, Arch: runtime.GOARCH, Go: runtime.Version(),
		FileSystem: disk.FileSystem(dir),
	}
	describeMachine(&e)
	e.Commit, e.Modified = sourceRevision()
	e.Compute = probeCompute()
	e.Loopback = probeLoopback()
	e.Disk = probeDisk(dir)
	return e
}

const (
	// probeBlock is the size of a small write of raftlog.
	probeBlock = 4096
	// probeCount is odd, so that the median is a sample.
	probeCount = 63
)

// probeDisk measures how long it takes to overwrite and flush blocks one by one, as the Raft log does in its preallocated
// segments. It returns nil if the measurement fails.
func probeDisk(dir string) *artifact.DiskProbe {
	f, err := os.CreateTemp(dir, "phantom-probe-*")
	if err != nil {
		return nil
	}
	defer func() { _ = errors.Join(f.Close(), os.Remove(f.Name())) }()
	if _, err := f.Write(make([]byte, probeBlock*probeCount)); err != nil {
		return nil
	}
	d := &artifact.DiskProbe{Block: probeBlock}
	d.Fsync = medianFlushTime(f, (*os.File).Sync)
	if hasDataFlush {
		d.Fdatasync = medianFlushTime(f, disk.Flush)
	}
	if d.Fsync == nil && d.Fdatasync == nil {
		return nil
	}
	return d
}

// medianFlushTime overwrites and flushes each block of f once, and returns the median time. It returns nil after an error.
func medianFlushTime(f *os.File, sync func(*os.File) error) *artifact.Probe {
	if err := f.Sync(); err != nil { // earlier writes
		return nil
	}
	block := []byte(strings.Repeat("phantom ", probeBlock/8))
	times := make([]time.Duration, 0, probeCount)
	for i := range int64(probeCount) {
		clock := measure.StartClock()
		if _, err := f.WriteAt(block, i*probeBlock); err != nil {
			return nil
		}
		if err := sync(f); err != nil {
			return nil
		}
		times = append(times, clock.Now())
	}
	return medianTime(times)
}

// medianTime sorts times in place, and returns their median and count as a Probe.
func medianTime(times []time.Duration) *artifact.Probe {
	slices.Sort(times)
	return &artifact.Probe{P50: int64(times[len(times)/2]), Count: len(times)}
}

// probeLoopback measures the round trip of one byte over TCP within this process. It returns nil if the measurement fails.
func probeLoopback() *artifact.Probe {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil
	}
	defer l.Close()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if c, err := l.Accept(); err == nil {
			defer c.Close()
			echo(c)
		}
	}()
	c, err := net.DialTimeout("tcp", l.Addr().String(), time.Second)
	if err != nil {
		_ = l.Close() // ends the goroutine
		<-ended
		return nil
	}
	_ = c.SetDeadline(time.Now().Add(5 * time.Second))
	times, err := roundTrips(c)
	_ = c.Close()
	<-ended
	if err != nil {
		return nil
	}
	return medianTime(times)
}

// echo writes back each byte that it reads, until the connection fails.
func echo(c net.Conn) {
	one := make([]byte, 1)
	for {
		if _, err := c.Read(one); err != nil {
			return
		}
		if _, err := c.Write(one); err != nil {
			return
		}
	}
}

// roundTrips measures 201 round trips, after 20 to warm up.
func roundTrips(c net.Conn) ([]time.Duration, error) {
	const warmUp, counted = 20, 201
	one := make([]byte, 1)
	var times []time.Duration
	for i := range warmUp + counted {
		clock := measure.StartClock()
		if _, err := c.Write(one); err != nil {
			return nil, err
		}
		if _, err := c.Read(one); err != nil {
			return nil, err
		}
		if i >= warmUp {
			times = append(times, clock.Now())
		}
	}
	return times, nil
}

// sourceRevision returns the commit of the tested source and whether there are uncommitted changes. Test
// binaries do not have the commit in their build information, so for these it asks git. Without git or outside of a work
// tree it then returns "".
func sourceRevision() (commit string, modified bool) {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				commit = s.Value
			case "vcs.modified":
				modified = s.Value == "true"
			}
		}
	}
	if commit != "" {
		return commit, modified
	}
	commit, err := git("rev-parse", "HEAD")
	if err != nil {
		return "", false
	}
	status, err := git("status", "--porcelain", "--untracked-files=no")
	return commit, err == nil && status != ""
}

// git runs a git command in the directory of the package under test, for at most 5 s, and returns its trimmed output.
func git(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, "git", args...).Output()
	if err != nil {
		return "", fmt.Errorf("harness: git %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}

// describeLinux fills e from the files below root, which is / except in tests.
func describeLinux(e *artifact.Environment, root string) {
	read := func(path string) string {
		text, err := readBounded(filepath.Join(root, path), 64<<10)
		if err != nil {
			return ""
		}
		return text
	}
	cpu := read("proc/cpuinfo")
	e.CPU = fieldOf(cpu, "model name")
	if kB, ok := strings.CutSuffix(fieldOf(read("proc/meminfo"), "MemTotal"), " kB"); ok {
		var n int64
		if _, err := fmt.Sscan(kB, &n); err == nil && n > 0 && n < 1<<50 {
			e.Memory = n << 10
		}
	}
	var load [3]float64
	if n, _ := fmt.Sscan(read("proc/loadavg"), &load[0], &load[1], &load[2]); n == len(load) {
		e.Load = load[:]
	}
	e.Kernel = strings.TrimSpace(read("proc/sys/kernel/osrelease"))
	flags := strings.Fields(fieldOf(cpu, "flags"))
	vendor := strings.TrimSpace(read("sys/class/dmi/id/sys_vendor") + " " + strings.TrimSpace(read("sys/class/dmi/id/product_name")))
	switch kind := strings.TrimSpace(read("sys/hypervisor/type")); {
	case kind != "":
		e.Virtualization = kind
	case slices.Contains(flags, "hypervisor") && vendor != "":
		e.Virtualization = strings.Join(strings.Fields(vendor), " ")
	case slices.Contains(flags, "hypervisor"):
		e.Virtualization = "yes"
	}
}

// fieldOf returns the trimmed value of the first line of the form "key: value", or "" if there is none.
func fieldOf(text, key string) string {
	for line := range strings.Lines(text) {
		if k, v, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(k) == key {
			return strings.TrimSpace(v)
		}
	}
	return ""
}

// readBounded reads at most limit bytes of a regular file. A read error only ends the text early.
func readBounded(path string, limit int) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", fmt.Errorf("harness: %s: %v: want a plain file", path, info.Mode().Type())
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	buf := make([]byte, limit)
	n := 0
	for n < limit {
		k, err := f.Read(buf[n:])
		if n += k; err != nil || k == 0 {
			break
		}
	}
	return string(buf[:n]), nil
}
