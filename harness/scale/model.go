package scale

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A Model compares a benchmark in virtual time with the same one in real time.
type Model struct {
	Package, Name string // Name has "time=*" in place of "time=virtual" or "time=real"
	// Virtual and Real are operations per CPU-second. Other programs reduce the throughput of a real run, but hardly
	// this ratio.
	Virtual, Real results.Summary
	// Others is the share of the processors that other programs used during the real-time runs, 0 if unknown. The
	// larger it is, the less the error says about the model, because the fixed costs of a cluster take more of the
	// remaining processor time.
	Others float64
}

// Error returns how much more throughput virtual time predicts than was measured, as a share.
func (m *Model) Error() float64 { return m.Virtual.Median/m.Real.Median - 1 }

const (
	virtualKey = "/time=virtual"
	realKey    = "/time=real"
)

// Models finds pairs of rows that differ only in virtual and real time. The artifacts of the run show the load
// by other programs; tree may be nil.
func Models(set *results.Set, tree *artifact.Tree) (list []*Model) {
	rows := set.Rows()
	for _, v := range rows {
		r := otherTimeRow(v, rows)
		if r == nil || !strings.Contains(v.Name, virtualKey) {
			continue
		}
		if model, machine := ratesPerCPU(v), ratesPerCPU(r); len(model) > 0 && len(machine) > 0 {
			m := &Model{Package: v.Package, Name: strings.Replace(v.Name, virtualKey, "/time=*", 1), Virtual: results.Summarize(model), Real: results.Summarize(machine)}
			for _, u := range resourceUses(&Curve{}, r, tree) {
				if u.Resource == others {
					m.Others = u.Share
				}
			}
			list = append(list, m)
		}
	}
	return list
}

// otherTimeRow returns the row that differs from another one only in virtual or real time, nil if there is
// none.
func otherTimeRow(row *results.Row, rows []*results.Row) *results.Row {
	name := strings.NewReplacer(virtualKey, realKey, realKey, virtualKey).Replace(row.Name)
	if name == row.Name {
		return nil
	}
	i := slices.IndexFunc(rows, func(r *results.Row) bool {
		return r.Name == name && r.Package == row.Package && r.Mode == row.Mode && r.Procs == row.Procs
	})
	if i < 0 {
		return nil
	}
	return rows[i]
}
