package validate

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/gobench/runner"
	"github.com/phantomdb/phantomdb/harness/results"
)

// Stored is a standard validation with the default parameters, judged again from its results.
type Stored struct{ record record }

// Cells sum up some rows, in the words of the table.
type Cells struct{ Measured, Limit, Verdict string }

// Table returns the table that the validation has printed.
func (s *Stored) Table() string {
	var text strings.Builder
	s.record.table().Write(&cli.Console{}, &text)
	return text.String()
}

// Rows sums up the rows whose subject and quantity match patterns of package path: the worst value of each quantity, and the worst verdict.
func (s *Stored) Rows(subject, quantity string) (Cells, error) {
	matches := func(pattern, text string) bool {
		ok, _ := path.Match(pattern, text) // a bad pattern matches no row
		return ok
	}
	bySeverity := func(a, b *row) int { return compareSeverity(a.finding, b.finding) }
	var rows []*row
	for _, r := range s.record.Rows {
		if !matches(subject, r.Subject) || !matches(quantity, r.Quantity) {
			continue
		}
		if i := slices.IndexFunc(rows, func(other *row) bool { return other.Quantity == r.Quantity }); i < 0 {
			rows = append(rows, r)
		} else if bySeverity(r, rows[i]) < 0 {
			rows[i] = r
		}
	}
	if len(rows) == 0 {
		return Cells{}, fmt.Errorf("no row has the subject %q and the quantity %q", subject, quantity)
	}
	var values, limits []string
	for _, r := range rows {
		values, limits = append(values, r.valueText()), append(limits, r.limitText())
	}
	return Cells{strings.Join(values, ", "), strings.Join(limits, ", "), string(slices.MinFunc(rows, bySeverity).Verdict)}, nil
}

// JudgeStored judges the results of a validation by a directory of baselines.
func JudgeStored(set *results.Set, baselines string) (*Stored, error) {
	entries, err := loadBaselines(baselines)
	if err != nil {
		return nil, err
	}
	v := &validation{entries: entries, options: &options{mode: benchmode.Standard}, source: &runner.Side{}, names: map[benchmark]string{}}
	for _, c := range criteria {
		v.names[c.local] = c.local.name
	}
	if v.processEntries, err = loadProcessBaselines(); err != nil {
		return nil, err
	}
	v.nameProcessCases()
	return &Stored{record{Rows: v.judge(set)}}, nil
}
