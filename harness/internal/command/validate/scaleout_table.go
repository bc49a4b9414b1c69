package validate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// A scaleOutLine is a case at one size, as validation.json has it.
type scaleOutLine struct {
	Tables  Tables             `json:"tables"`
	Load    Load               `json:"load"`
	Mix     Mix                `json:"mix"`
	Nodes   string             `json:"nodes"`
	Samples int                `json:"samples"`
	Values  map[string]float64 `json:"values"` // the medians, by unit
}

// scaleOutLines has the sizes of each case together, the smallest first.
type scaleOutLines []scaleOutLine

func scaleOutOf(set *results.Set) (all scaleOutLines) {
	rows, order := append(scaleOutRows(set, ProcessScaleOut), scaleOutRows(set, benchtext.ProcessRandomKeys)...), ScaleOutCases()
	slices.SortStableFunc(rows, func(a, b *results.Row) int {
		x, xNodes := caseOf(a.Samples[0])
		y, yNodes := caseOf(b.Samples[0])
		return cmp.Or(slices.Index(order, x)-slices.Index(order, y), xNodes-yNodes)
	})
	for _, r := range rows {
		c, nodes := caseOf(r.Samples[0])
		line := scaleOutLine{c.Tables, c.Load, c.Mix, strconv.Itoa(nodes), len(r.Samples), map[string]float64{}}
		for _, v := range r.Samples[0].Values {
			if len(r.Values(v.Unit)) > 0 {
				line.Values[v.Unit] = r.Median(v.Unit)
			}
		}
		all = append(all, line)
	}
	return all
}

// largest returns the greatest number of nodes, "" without lines. All cases have the sizes of the first, unless one has failed.
func (all scaleOutLines) largest() (nodes string) {
	for _, line := range all {
		if line.Tables == all[0].Tables && line.Load == all[0].Load && line.Mix == all[0].Mix {
			nodes = line.Nodes
		}
	}
	return nodes
}

// describeRaw states the raw figures of the largest size. It returns "" if there are none.
func (all scaleOutLines) describeRaw() string {
	var figures []string
	for _, line := range all {
		if line.Load == RawRandomKeys && line.Nodes == all.largest() {
			figures = append(figures, fmt.Sprintf("%s %s", line.Mix, percent(line.Values[MeanEfficiencyUnit])))
		}
	}
	if figures == nil {
		return ""
	}
	return "Random keys, unequal remote share (not judged): " + strings.Join(figures, ", ") + "."
}

// scaleOutColumns are the values of the table. The counts are per operation.
var scaleOutColumns = []struct{ title, unit, format string }{
	{"all", MeanEfficiencyUnit, "share"}, {"busiest", EfficiencyUnit, "share"}, {"self: all", OwnMeanEfficiencyUnit, "share"}, {"self: busiest", OwnEfficiencyUnit, "share"},
	{"variance", "load-cv", "share"}, {"CPU time", "cpu-ns/op", "ns"}, {"calls", CallsUnit, "1"}, {"commands", CommandsUnit, "1"}, {"syncs", "fsyncs/op", "1"},
}

// blocks returns the table of the screen, and its legend.
func (all scaleOutLines) blocks() []document.Block {
	if len(all) == 0 {
		return nil
	}
	t := &document.Table{Columns: append(document.Left("efficiency"), document.Right("nodes")...)}
	for _, column := range scaleOutColumns {
		t.Columns = append(t.Columns, document.Right(column.title)...)
	}
	for _, line := range all {
		texts := []string{fmt.Sprintf("%s, %s, %s", line.Tables, line.Mix, line.Load), line.Nodes}
		for _, column := range scaleOutColumns {
			text := "-"
			if v, ok := line.Values[column.unit]; ok {
				text = format(v, column.format)
			}
			texts = append(texts, text)
		}
		t.Add(document.Cells(texts...)...)
	}
	return []document.Block{t, document.Say(`A case is a kind of table, an operation, and the rows that clients use. Raw cases are not judged.
The reference is as many processes in clusters of three, and "self" compares its two halves.
CPU time and counts are per operation.`)}
}
