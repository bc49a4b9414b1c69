package trend

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/history"
	"github.com/phantomdb/phantomdb/harness/internal/judge/trendverdict"
)

func trendAnnotateCommand() *cli.Command {
	return &cli.Command{
		Name: "trend annotate", Usage: "CHANGE... --accept REASON | --fixed REASON [flags]", Run: trendAnnotate,
		Summary: "mark a change as accepted or fixed",
		Help: `Annotate records how changes were dealt with, so that they no longer count
as regressions. An ID as show prints it stands for all changes of its finding, and
show --all has the IDs of single changes. A commit stands for all changes whose range
ends with it, and "all" for all that show lists.

An accepted change begins a new history: what comes later is compared with its level.
With a fixed one the runs since the change are excluded, and later runs are
compared with the level before it; if it is not as good, it is a regression again.

Examples:

  {program} trend annotate t1a2b3c --accept 'checksums are worth it'
  {program} trend annotate 1a2b3c4 --fixed 'reverted in 5d6e7f8'

To undo an annotation, remove its file from the directory annotations.

Exit status: 0 if the annotation is kept; 2 if not.
`,
	}
}

// trendAnnotate runs "trend annotate": it marks changes as accepted or fixed, so that they are no longer regressions.
func trendAnnotate(_ context.Context, c *cli.Console, self *cli.Command, args []string) int {
	fs := flag.NewFlagSet("annotate", flag.ContinueOnError)
	var s trendSpec
	s.addFlags(fs)
	accept := fs.String("accept", "", "accept the new levels, for this `reason`")
	fixed := fs.String("fixed", "", "the changes are undone, for this `reason`")
	names, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	a := history.Annotation{Time: time.Now(), Verdict: history.StateAccepted, Reason: *accept}
	if *fixed != "" {
		a.Verdict, a.Reason = history.StateFixed, *fixed
	}
	switch {
	case len(names) == 0:
		err = errors.New("no changes: expected IDs or commits as trend show lists them")
	case (*accept == "") == (*fixed == ""):
		err = errors.New("expected either --accept or --fixed, with a reason")
	default:
		err = s.annotate(c, self.Name, names, a)
	}
	if err != nil {
		cli.Complain(c, self.Name, err)
		return cli.StatusBadInput
	}
	return cli.StatusOK
}

// annotate stores the annotation a for the unannotated changes that names select, and prints them. A name is the ID of
// a finding or a change, the last commit of its range, or "all".
func (s *trendSpec) annotate(c *cli.Console, command string, names []string, a history.Annotation) error {
	t, _, err := s.analyse(c, command)
	if err != nil {
		return err
	}
	findings := trendverdict.Groups(t)
	for _, name := range names {
		n := len(a.Changes)
		ids := []string{name}
		if i := slices.IndexFunc(findings, func(f trendverdict.Group) bool { return f.ID == name }); i >= 0 {
			for _, one := range findings[i].Changes {
				ids = append(ids, one.ID)
			}
		}
		for _, one := range t.Changes {
			open := one.State != history.StateAccepted && one.State != history.StateFixed
			named := name == "all" || slices.Contains(ids, one.ID) || (len(name) >= 7 && (strings.HasPrefix(one.Bad, name) || strings.HasPrefix(name, one.Bad)))
			if open && named && !slices.ContainsFunc(a.Changes, func(x history.Change) bool { return x.ID == one.ID }) {
				a.Changes = append(a.Changes, one)
			}
		}
		if len(a.Changes) == n {
			return fmt.Errorf("%s: no such change that is open: expected an ID or the second commit of a range as trend show lists them", name)
		}
	}
	store, err := openStore(s.store)
	if err == nil {
		err = store.Annotate(a)
	}
	if err != nil {
		return err
	}
	for _, one := range a.Changes {
		fmt.Fprintf(c.Err, "%s %s: %s of %s %s\n", a.Verdict, one.ID, one.Unit, benchio.ShortPackage(one.Package), one.Label)
	}
	return nil
}
