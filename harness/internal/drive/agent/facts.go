package agent

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/disk"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// Facts describe a host at the start of its agent.
type Facts struct {
	// Address is the IP address at which other hosts probably reach it.
	Address string
	// Machine is the same for hosts that share a kernel, and so CPUs.
	Machine string
	// CPUs are those that a Go program uses, within a quota of its control group.
	CPUs int
	// AvailableBytes is the memory for new processes.
	AvailableBytes int64
	// Dir is the agent's directory.
	Dir        string
	FileSystem string
	FreeBytes  int64
	SyncTime   time.Duration
	// RoundTrip is that of a call. ClockOffset is by how much the host's clock is ahead of the controller's, within half of that.
	RoundTrip, ClockOffset time.Duration
}

var (
	readFacts = operation[none, Facts]("facts")
	readClock = operation[none, time.Time]("clock")
)

func (s *server) facts(context.Context, none) (f Facts, err error) {
	f = Facts{Address: ownAddress(), Machine: machineID(), CPUs: runtime.GOMAXPROCS(0), Dir: s.dir, FileSystem: disk.FileSystem(s.dir), FreeBytes: freeBytes(s.dir)}
	f.AvailableBytes = machineload.AvailableBytes()
	f.SyncTime, err = disk.FlushTime(s.dir)
	return f, err
}

// IsHere reports whether the host shares the CPUs of this process.
func (f *Facts) IsHere() bool { return f.Machine == machineID() }

func machineID() string {
	if id, err := os.ReadFile("/proc/sys/kernel/random/boot_id"); err == nil {
		return string(id)
	}
	name, _ := os.Hostname()
	return name
}

// ownAddress returns the address at which ssh has reached this host, or else the first one that is not a loopback address.
func ownAddress() string {
	if words := strings.Fields(os.Getenv("SSH_CONNECTION")); len(words) == 4 {
		return words[2]
	}
	addresses, _ := net.InterfaceAddrs()
	best := net.IPv4(127, 0, 0, 1)
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() && (best.IsLoopback() || best.To4() == nil && n.IP.To4() != nil) {
			best = n.IP
		}
	}
	return best.String()
}

// measure sets the facts. The fastest of some calls bounds the clock offset best, as in NTP.
func (h *Host) measure(ctx context.Context) (err error) {
	if h.Facts, err = readFacts.call(ctx, h, none{}); err != nil {
		return err
	}
	h.Address, h.RoundTrip = cmp.Or(h.IP, h.Address), math.MaxInt64
	for range 5 {
		sent := time.Now()
		remote, err := readClock.call(ctx, h, none{})
		if err != nil {
			return err
		}
		if took := time.Since(sent); took < h.RoundTrip {
			h.RoundTrip, h.ClockOffset = took, remote.Sub(sent.Round(0).Add(took/2))
		}
	}
	if h.IsLocal() {
		h.ClockOffset = 0
	}
	return nil
}

// Summary returns the facts as a phrase.
func (f *Facts) Summary() string {
	return fmt.Sprintf("%s, %s, sync %s, round trip %s, clock offset %v", textfmt.Plural(f.CPUs, "CPU"), f.FileSystem,
		cli.HumanTime(float64(f.SyncTime)), cli.HumanTime(float64(f.RoundTrip)), f.ClockOffset.Round(time.Microsecond))
}

// Describe prints a table of the hosts' facts on standard error, since it is no result. role heads the column of their names.
func (all Hosts) Describe(c *cli.Console, role string) {
	t := &document.Table{Columns: append(document.Left(role, "address"), document.Right("CPUs", "free disk", "sync", "round trip", "clock offset")...)}
	for _, h := range all {
		offset := "+" + cli.HumanTime(float64(h.ClockOffset))
		if h.ClockOffset < 0 {
			offset = "-" + cli.HumanTime(float64(-h.ClockOffset))
		}
		t.Add(document.Cells(h.Name, h.Address, fmt.Sprint(h.CPUs), textfmt.SI(float64(h.FreeBytes))+"B "+h.FileSystem,
			cli.HumanTime(float64(h.SyncTime)), cli.HumanTime(float64(h.RoundTrip)), offset)...)
	}
	blocks := []document.Block{t}
	for _, names := range all.sharingMachines() {
		blocks = append(blocks, document.Sayf("%s are on one machine, and may share its CPUs", strings.Join(names, ", ")))
	}
	stderr := *c
	stderr.Out = c.Err
	document.Print(&stderr, blocks...)
}

// sharingMachines returns the names of the hosts of each machine that has several. Their rows in the table look like separate machines.
func (all Hosts) sharingMachines() (groups [][]string) {
	place := map[string]int{}
	for _, h := range all {
		i, found := place[h.Machine]
		if !found {
			i = len(groups)
			place[h.Machine] = i
			groups = append(groups, nil)
		}
		if !slices.Contains(groups[i], h.Name) {
			groups[i] = append(groups[i], h.Name)
		}
	}
	return slices.DeleteFunc(groups, func(names []string) bool { return len(names) == 1 })
}
