package trend

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

func trendReportCommand() *cli.Command {
	return &cli.Command{
		Name: "trend report", Usage: "[flags]", Run: trendReport,
		Summary: "write the changes as a page or in Markdown, with charts",
		Help: `Report makes a page of what show lists: each finding with its chart and the command
that finds its cause, and then every series, folded. The file needs no network.

Examples:

  {program} trend report
  {program} trend report -o trend.html --markdown trend.md --store ../trend

Without -o and --markdown it writes trend.html.

Exit status: 0 if the report is written, whatever its verdict; 2 if not; 3 if it lacks
runs whose files are damaged.
`,
	}
}

// trendReport runs "trend report": it analyses the stored runs, and writes the changes as HTML or Markdown.
func trendReport(_ context.Context, c *cli.Console, self *cli.Command, args []string) int {
	fs := flag.NewFlagSet("report", flag.ContinueOnError)
	var s trendSpec
	s.addFlags(fs)
	html := fs.String("o", "", "`file` for the page, - for standard output; default: trend.html")
	markdown := new(cli.Format).Define(fs, "markdown", "the summary in Markdown", wholefile.Markdown)
	markdown.AcceptSeparateFile(nil)
	rest, err := self.Parse(c, fs, args)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%q: expected no arguments", rest[0])
		cli.Complain(c, self.Name, err)
	}
	if err != nil {
		return cli.StatusOf(err)
	}
	if *html == "" && markdown.Path == "" {
		*html = "trend.html"
	}
	if benchio.RejectOutputs(c, self.Name, nil, wholefile.Output{Flag: "-o", Path: *html, Kind: wholefile.Page}, markdown.Output) {
		return cli.StatusBadInput
	}
	t, problems, err := s.analyse(c, self.Name)
	if err == nil {
		p := report.TrendPage{Trend: t, Problems: problems, Made: time.Now()}
		d := p.Document()
		err = benchio.WriteReport(c, d, []*benchio.Output{{Flag: "-o", File: *html, Write: d.WriteHTML}, {Flag: "--markdown", File: markdown.Path, Write: d.WriteMarkdown}})
	}
	if err != nil {
		cli.Complain(c, self.Name, err)
		return cli.StatusBadInput
	}
	if len(problems) > 0 {
		return cli.StatusMissing
	}
	return cli.StatusOK
}
