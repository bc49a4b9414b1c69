package validate

import (
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// StoredTable judges the results of a validation with the default parameters again, by a directory of baselines. It returns the table of
// its screen.
func StoredTable(set *results.Set, baselines string) (string, error) {
	entries, err := loadBaselines(baselines)
	if err != nil {
		return "", err
	}
	v := &validation{entries: entries, options: &options{mode: benchmode.Mode(set.Samples[0].Mode)}, source: &gorunner.Side{}, names: map[benchmark]string{}}
	for _, c := range criteria {
		v.names[c.local] = c.local.name
	}
	if v.processEntries, err = loadProcessBaselines(); err != nil {
		return "", err
	}
	v.nameProcessCases()
	var text strings.Builder
	document.Print(&cli.Console{Out: &text}, (&record{Rows: v.judge(set), ScaleOut: scaleOutOf(set)}).table())
	return text.String(), nil
}
