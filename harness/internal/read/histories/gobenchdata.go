package histories

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A gobenchdataRun is a run in the format of gobenchdata.
type gobenchdataRun struct {
	Version string // the commit, as its action sets it
	Date    any    // seconds since 1970, and text until version 0.3
	Suites  []struct {
		Goos, Goarch, Pkg string
		CPU               string
		Benchmarks        []struct {
			Name    string
			Runs    int
			NsPerOp float64
			Mem     struct {
				BytesPerOp, AllocsPerOp float64
				MBPerSec                float64
			}
			Custom map[string]float64
		}
	}
}

// gobenchdataForm is how its files begin: a list of runs, or one run.
var gobenchdataForm = regexp.MustCompile(`^\s*(?:\[\s*)?\{\s*"(?:Version|Date)"\s*:`)

// readGobenchdata reads the history of gobenchdata. It returns nil for a file of another format.
func readGobenchdata(_, text string) (*History, error) {
	if !gobenchdataForm.MatchString(text) {
		return nil, nil
	}
	d, err := newDocument(text, 1)
	if err != nil {
		return nil, err
	}
	h := &History{Tool: "gobenchdata"}
	add := func(p part) {
		var r gobenchdataRun
		if err := json.Unmarshal(p.RawMessage, &r); err != nil {
			h.Problems = append(h.Problems, d.errorAt(err, p.begin))
			return
		}
		b := &textBuilder{}
		if len(r.Suites) > 0 {
			b.goos, b.goarch, b.cpu = r.Suites[0].Goos, r.Suites[0].Goarch, r.Suites[0].CPU
		}
		h.add(d.lineAt(p.begin), r.Version, r.time(), r.results(), b)
	}
	if strings.HasPrefix(strings.TrimSpace(text), "[") {
		return h, d.eachElement(add)
	}
	p, err := d.next()
	if err == nil {
		add(p)
	}
	return h, err
}

// time returns the time of the run, the zero time if it is unknown.
func (r *gobenchdataRun) time() time.Time {
	switch at := r.Date.(type) {
	case float64:
		return time.Unix(int64(at), 0)
	case string: // as time.Time prints itself
		if day, err := time.Parse(time.DateTime, at[:min(len(at), len(time.DateTime))]); err == nil {
			return day
		}
	}
	return time.Time{}
}

// results returns the benchmark lines of all suites.
func (r *gobenchdataRun) results() (list []*result) {
	// Without -benchmem all of these are 0, as they are for a benchmark that allocates nothing.
	memory := false
	for _, s := range r.Suites {
		for _, b := range s.Benchmarks {
			memory = memory || b.Mem.BytesPerOp > 0 || b.Mem.AllocsPerOp > 0
		}
	}
	for _, s := range r.Suites {
		for _, b := range s.Benchmarks {
			x := &result{pkg: s.Pkg, name: b.Name, iterations: b.Runs, values: []value{{"ns/op", b.NsPerOp}}}
			if b.Mem.MBPerSec > 0 {
				x.values = append(x.values, value{"MB/s", b.Mem.MBPerSec})
			}
			for _, unit := range slices.Sorted(maps.Keys(b.Custom)) {
				x.values = append(x.values, value{unitOf(unit), b.Custom[unit]})
			}
			if memory {
				x.values = append(x.values, value{"B/op", b.Mem.BytesPerOp}, value{"allocs/op", b.Mem.AllocsPerOp})
			}
			list = append(list, x)
		}
	}
	return list
}
