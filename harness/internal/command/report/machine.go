package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// addMachineFacts adds a description of the machines from the artifacts.
func (b *builder) addMachineFacts() {
	if b.in.Artifacts == nil {
		return
	}
	list := make([]artifact.Environment, 0, len(b.in.Artifacts.Environments))
	for _, e := range b.in.Artifacts.Environments {
		list = append(list, e)
	}
	slices.SortFunc(list, func(x, y artifact.Environment) int { return cmp.Or(x.Start.Compare(y.Start), cmp.Compare(x.ID, y.ID)) })
	for i := range b.model.Machines {
		m := &b.model.Machines[i]
		// Go reads the processor's name from CPUID, and artifacts from the system, which may name a virtual processor
		// differently. So the name is only used where it must distinguish two machines.
		alike := func(x Machine) bool { return x.OS == m.OS && x.Arch == m.Arch && x.FileSystem == m.FileSystem }
		named := len(slices.DeleteFunc(slices.Clone(b.model.Machines), func(x Machine) bool { return !alike(x) })) > 1
		mine := slices.DeleteFunc(slices.Clone(list), func(e artifact.Environment) bool {
			return e.OS != m.OS || e.Arch != m.Arch || named && e.CPU != m.CPU || e.FileSystem != "" && e.FileSystem != m.FileSystem
		})
		if len(mine) > 0 {
			m.Facts = machineFacts(mine)
		}
	}
}

// machineFacts describes a machine. If its processes differ, a fact is a range or a list.
func machineFacts(list []artifact.Environment) []Fact {
	var out []Fact
	add := func(name, value string) {
		if value != "" {
			out = append(out, Fact{name, value})
		}
	}
	add("Logical CPUs", distinctTexts(list, func(e artifact.Environment) string { return fmt.Sprint(e.Cores) }))
	add("GOMAXPROCS", distinctTexts(list, func(e artifact.Environment) string { return fmt.Sprint(e.Procs) }))
	add("Memory", valueRange(list, "B", func(e artifact.Environment) (float64, bool) { return float64(e.Memory), e.Memory > 0 }))
	add("Kernel", distinctTexts(list, func(e artifact.Environment) string { return e.Kernel }))
	add("Virtual machine", distinctTexts(list, func(e artifact.Environment) string { return e.Virtualization }))
	add("Go", distinctTexts(list, func(e artifact.Environment) string { return e.Go }))
	probe := func(of func(artifact.Environment) *artifact.Probe) string {
		return valueRange(list, "ns", func(e artifact.Environment) (float64, bool) {
			if p := of(e); p != nil {
				return float64(p.P50), true
			}
			return 0, false
		})
	}
	add("Fixed computation, p50", probe(func(e artifact.Environment) *artifact.Probe { return e.Compute }))
	add("fsync, 4 KiB in place, p50", probe(func(e artifact.Environment) *artifact.Probe {
		if e.Disk == nil {
			return nil
		}
		return e.Disk.Fsync
	}))
	add("fdatasync, 4 KiB in place, p50", probe(func(e artifact.Environment) *artifact.Probe {
		if e.Disk == nil {
			return nil
		}
		return e.Disk.Fdatasync
	}))
	add("Loopback round trip, p50", probe(func(e artifact.Environment) *artifact.Probe { return e.Loopback }))
	add("Load average at the start", valueRange(list, "1", func(e artifact.Environment) (float64, bool) {
		if len(e.Load) == 0 {
			return 0, false
		}
		return e.Load[0], true
	}))
	return out
}

// distinctTexts lists the distinct values of a field over all processes.
func distinctTexts(list []artifact.Environment, of func(artifact.Environment) string) string {
	var all []string
	for _, e := range list {
		if v := of(e); v != "" && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return strings.Join(all, ", ")
}

// valueRange formats a number, or the smallest and largest value if processes differ.
func valueRange(list []artifact.Environment, unit string, of func(artifact.Environment) (float64, bool)) string {
	low, high := math.Inf(1), math.Inf(-1)
	for _, e := range list {
		if v, ok := of(e); ok {
			low, high = min(low, v), max(high, v)
		}
	}
	switch {
	case low > high:
		return ""
	case formatNumber(low, unit) == formatNumber(high, unit):
		return formatNumber(low, unit).String()
	}
	return formatNumber(low, unit).String() + " to " + formatNumber(high, unit).String()
}

// describe returns a machine in one line, without unknown facts.
func (m Machine) describe() string {
	line := joinKnown(", ", strings.TrimSpace(m.CPU), strings.Trim(m.OS+"/"+m.Arch, "/"))
	if m.FileSystem != "" {
		line = joinKnown(", ", line, "data on "+m.FileSystem)
	}
	return cmp.Or(line, "an unknown machine")
}

func (m *Model) machineSection() document.Section {
	var blocks []document.Block
	for i, machine := range m.Machines {
		title := machine.describe()
		if len(m.Machines) > 1 {
			title = fmt.Sprintf("Machine %d: %s", i+1, title)
		}
		facts := document.Fields{{Label: "Samples", Value: document.Sayf("%d", machine.Samples)}}
		for _, f := range machine.Facts {
			facts = append(facts, document.Field{Label: f.Name, Value: document.Say(f.Value)})
		}
		blocks = append(blocks, document.Fold{Summary: document.Say(title), Blocks: []document.Block{facts}})
	}
	method := document.Sayf("Each number, including the maximum latency, is the median of its samples, with a 95 %% confidence interval. The tables have %s from %s. "+
		"Time is compared between interleaved runs of two versions on one machine; the figures here describe this one.", textfmt.Plural(m.Cases, "row"), strings.Join(m.Sources, ", "))
	blocks = append(blocks, document.Fold{Summary: document.Say("Method"), Blocks: []document.Block{method}, IsPageOnly: true}, document.Say(joinKnown(" ", m.Noise, m.Evidence)))
	return document.Section{Title: "Machine", ID: "machine", Blocks: blocks}
}
