package measure

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
)

// This file parses /proc without a library: only about ten small files are needed, and the usual library allocates at each
// reading, which a measured run must not. The parsers do not need Linux, so their tests run everywhere.

// clockTick is the unit of processor times in /proc/stat, in nanoseconds:
// USER_HZ has been 100 on every platform that Go runs on.
const clockTick = 1e9 / 100

// maxProcBytes bounds the bytes read from a file. All needed fields come before that; /proc/stat continues with a
// line per processor.
const maxProcBytes = 4096

// A procSource reads meters from one file of /proc or /sys.
type procSource struct {
	file *os.File
	list []Meter
	// parse sets the values of list. They are NaN before.
	parse func(text []byte, into []float64)
	buf   []byte
}

func (p *procSource) meters() []Meter { return p.list }

// close closes the file. It may be called twice.
func (p *procSource) close() error {
	if err := p.file.Close(); !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}

// read reads the file again from its beginning, which makes the kernel generate it anew. If that fails the
// values are NaN.
func (p *procSource) read(into []float64) {
	for i := range into {
		into[i] = math.NaN()
	}
	// Ignore the error, usually the end of the file: fields that were not read stay NaN.
	n, _ := p.file.ReadAt(p.buf, 0)
	p.parse(p.buf[:n], into)
}

// procSources opens the files of /proc and /sys that have meters, and returns a source for each. It omits files that cannot be
// opened. root is / except in tests.
func procSources(root string) []source {
	var out []source
	add := func(path string, list []Meter, parse func([]byte, []float64)) {
		full := filepath.Join(root, path)
		if info, err := os.Stat(full); err != nil || !info.Mode().IsRegular() {
			return
		}
		f, err := os.Open(full)
		if err != nil {
			return
		}
		for i := range list {
			list[i].Source = "/" + path
		}
		out = append(out, &procSource{file: f, list: list, parse: parse, buf: make([]byte, maxProcBytes)})
	}
	add("proc/self/status", statusMeters(), parseStatus)
	add("proc/self/io", ioMeters(), parseIO)
	add("proc/stat", statMeters(), parseStat)
	for _, what := range []string{"cpu", "io", "memory"} {
		add("proc/pressure/"+what, pressureMeters("psi-"+what), parsePressure)
		if group := cgroupDir(root); group != "" {
			add(group+"/"+what+".pressure", pressureMeters("cgroup-psi-"+what), parsePressure)
		}
	}
	// One processor stands for all: reading the frequency of another wakes it.
	add("sys/devices/system/cpu/cpu0/cpufreq/scaling_cur_freq",
		[]Meter{{Name: "cpu0-frequency", Unit: "Hz", Kind: Gauge}}, parseFrequency)
	return out
}

// statusMeters returns the meters of /proc/self/status: the resident memory and the threads of this process.
func statusMeters() []Meter {
	return []Meter{
		{Name: "rss", Unit: "B", Kind: Gauge},
		{Name: "rss-peak", Unit: "B", Kind: Gauge}, // since the process began
		{Name: "threads", Unit: "1", Kind: Gauge},
	}
}

// parseStatus parses /proc/self/status into the values of statusMeters.
func parseStatus(text []byte, into []float64) {
	for line := range bytes.Lines(text) {
		key, rest, _ := bytes.Cut(line, []byte{':'})
		switch string(key) { // compared, not converted: no allocation
		case "VmRSS":
			into[0] = parseNumber(rest, " ") * 1024
		case "VmHWM":
			into[1] = parseNumber(rest, " ") * 1024
		case "Threads":
			into[2] = parseNumber(rest, "\n")
		}
	}
}

// ioMeters returns the meters of /proc/self/io: the bytes and system calls of this process's reads and writes.
func ioMeters() []Meter {
	return []Meter{
		{Name: "os-read", Unit: "B", Kind: Counter}, // from devices
		// Counted when memory becomes dirty, by whole pages or larger folios:
		// small writes to a file may show as many times their size.
		{Name: "os-write", Unit: "B", Kind: Counter},
		{Name: "os-read-calls", Unit: "1", Kind: Counter}, // system calls, cached ones too
		{Name: "os-write-calls", Unit: "1", Kind: Counter},
		{Name: "os-read-call", Unit: "B", Kind: Counter}, // what those calls have transferred, also on sockets
		{Name: "os-write-call", Unit: "B", Kind: Counter},
	}
}

// parseIO parses /proc/self/io into the values of ioMeters.
func parseIO(text []byte, into []float64) {
	for line := range bytes.Lines(text) {
		key, rest, _ := bytes.Cut(line, []byte{':'})
		switch string(key) {
		case "read_bytes":
			into[0] = parseNumber(rest, "\n")
		case "write_bytes":
			into[1] = parseNumber(rest, "\n")
		case "syscr":
			into[2] = parseNumber(rest, "\n")
		case "syscw":
			into[3] = parseNumber(rest, "\n")
		case "rchar":
			into[4] = parseNumber(rest, "\n")
		case "wchar":
			into[5] = parseNumber(rest, "\n")
		}
	}
}

// statMeters returns the meters of /proc/stat: the processor time of the whole machine.
func statMeters() []Meter {
	return []Meter{
		// The total of all processors. The difference to this process's time belongs to other programs.
		{Name: "machine-cpu", Unit: "ns", Kind: Counter},
		{Name: "machine-idle", Unit: "ns", Kind: Counter},
		{Name: "machine-steal", Unit: "ns", Kind: Counter},
	}
}

// parseStat parses the first line of /proc/stat, the sums over all processors, into the values of statMeters.
func parseStat(text []byte, into []float64) {
	rest, ok := bytes.CutPrefix(text, []byte("cpu "))
	if !ok {
		return
	}
	// user nice system idle iowait irq softirq steal. The guest fields follow, and are part of
	// user and nice.
	var ticks [8]float64
	for i := range ticks {
		ticks[i], rest = cutNumber(rest, " \n")
	}
	into[0] = (ticks[0] + ticks[1] + ticks[2] + ticks[5] + ticks[6]) * clockTick
	into[1] = (ticks[3] + ticks[4]) * clockTick
	into[2] = ticks[7] * clockTick
}

// pressureMeters returns the meters name-some and name-full of a pressure stall information (PSI) file.
func pressureMeters(name string) []Meter {
	return []Meter{
		{Name: name + "-some", Unit: "ns", Kind: Counter},
		{Name: name + "-full", Unit: "ns", Kind: Counter},
	}
}

// parsePressure parses the totals of both lines of a PSI file: the time in microseconds during which some or
// all tasks were stalled on the resource.
func parsePressure(text []byte, into []float64) {
	for line := range bytes.Lines(text) {
		_, total, ok := bytes.Cut(line, []byte("total="))
		if !ok {
			continue
		}
		switch {
		case bytes.HasPrefix(line, []byte("some ")):
			into[0] = parseNumber(total, "\n") * 1e3
		case bytes.HasPrefix(line, []byte("full ")):
			into[1] = parseNumber(total, "\n") * 1e3
		}
	}
}

// parseFrequency parses scaling_cur_freq, which is in kHz, into Hz.
func parseFrequency(text []byte, into []float64) {
	into[0] = parseNumber(text, "\n") * 1e3 // kHz
}

// parseNumber parses an integer after spaces. It returns NaN if there is none, or if it is not followed by one of
// the bytes in end, as the text may have been truncated within the number.
func parseNumber(text []byte, end string) float64 {
	v, _ := cutNumber(text, end)
	return v
}

// cutNumber is parseNumber that also returns the rest of the text.
func cutNumber(text []byte, end string) (float64, []byte) {
	text = bytes.TrimLeft(text, " \t")
	n, digits := uint64(0), 0
	for digits < len(text) && text[digits] >= '0' && text[digits] <= '9' {
		if digits++; digits > 18 { // below 2^63
			return math.NaN(), nil
		}
		n = n*10 + uint64(text[digits-1]-'0')
	}
	if digits == 0 || digits == len(text) || strings.IndexByte(end, text[digits]) < 0 {
		return math.NaN(), nil
	}
	return float64(n), text[digits:]
}

// cgroupDir returns the directory of this process's control group in the unified hierarchy, relative to root. It
// returns "" if there is none, or if it is the root group of the machine, whose pressure is that of all
// programs. A container sees its own group as the root of the hierarchy; only the machine's real root group has
// no cgroup.type.
func cgroupDir(root string) string {
	text, err := readSmall(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(text) {
		path, ok := strings.CutPrefix(strings.TrimRight(line, "\n"), "0::/")
		// A group outside of this process's namespace shows as ../..
		if !ok || path != "" && !filepath.IsLocal(path) {
			continue
		}
		for _, mount := range []string{"sys/fs/cgroup", "sys/fs/cgroup/unified"} {
			dir := strings.TrimSuffix(mount+"/"+path, "/")
			if path == "" && !exists(filepath.Join(root, dir, "cgroup.type")) {
				continue
			}
			if exists(filepath.Join(root, dir, "cpu.pressure")) {
				return dir
			}
		}
	}
	return ""
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// readSmall reads the first 64 KiB of a regular file.
func readSmall(path string) (string, error) {
	const limit = 64 << 10
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", fmt.Errorf("measure: %s: %v: want a plain file", path, info.Mode().Type())
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, limit))
	return string(text), err
}
