package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/query/backup"
)

// errGaps says that a backup was written, and lacks commits of some tables.
var errGaps = errors.New("the backup can be restored, but it is not a consistent snapshot of the tables above: run phantom verify after the restore")

// createFromDirectories takes a backup of the data directories of stopped nodes, and says how complete it is.
func (s *backupSpec) createFromDirectories(ctx context.Context, c *cli.Console, folder string) (err error) {
	p := cli.StartProgress(c, "applying the logs, elapsed")
	target := folder
	if folder == "-" {
		target = ""
	}
	survivors, err := backup.OpenSurvivorsFor(ctx, target, s.directories...)
	if err != nil {
		p.Close()
		return err
	}
	defer func() { err = errors.Join(err, survivors.Close()) }()
	m, out, err := s.write(ctx, c, p, survivors, folder)
	if err != nil {
		return err
	}
	gaps, err := survivors.Gaps(m)
	if err != nil {
		return err
	}
	return s.printCompleteness(out, m.Time, survivors.Newest(), gaps)
}

// lastWriteMargin covers the rounding of the time of the last commit.
const lastWriteMargin = 2 * time.Millisecond

func (s *backupSpec) printCompleteness(out io.Writer, at, newest time.Time, gaps []backup.Gap) error {
	text := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000Z") }
	if len(gaps) == 0 {
		fmt.Fprintf(out, "it has every commit up to %s, and none after it\n", text(at))
	} else {
		fmt.Fprintf(out, "it has every commit up to %s, except in these tables:\n", text(at))
	}
	for _, g := range gaps {
		if g.CompleteUpTo.IsZero() {
			fmt.Fprintf(out, "  %s: no directory has some of its rows or index entries\n", g.Table)
		} else {
			fmt.Fprintf(out, "  %s: complete only up to %s\n", g.Table, text(g.CompleteUpTo))
		}
	}
	switch {
	case !s.options.AsOf.IsZero():
	case !newest.After(at):
		fmt.Fprintln(out, "the directories have no later commit")
	default:
		// A new leaseholder writes ahead of the clock, above any read that the last one may have served.
		fmt.Fprintln(out, "a commit that was acknowledged less than --clock-bound before that time may count as later")
		fmt.Fprintf(out, "the directories have later commits, but may lack others: --as-of '%s' saves those that are whole, and exits with 3\n", text(newest.Add(lastWriteMargin)))
	}
	if len(gaps) > 0 {
		return errGaps
	}
	return nil
}
