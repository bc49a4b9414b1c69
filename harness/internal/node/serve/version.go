package serve

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
)

// VersionCommand returns the command phantom version.
func VersionCommand() *cli.Command {
	return &cli.Command{
		Name: "version", Run: runVersion,
		Summary: "print the version of this binary and the formats that it reads",
		Help: `Version prints the version of this binary, its commit, the version of Go, the storage and
backup formats that it reads, and the release of its time zone rules. The version is the one
that the go command recorded: a tag such as v0.2.0, a pseudo-version that ends with the commit,
or (devel). The commit is only known if the binary was built with go build or go install in a
git checkout. Storage formats 1 to 6 are those of releases 0.1.0 to 0.6.0. phantom upgrade shows the
formats of running nodes.

Examples:

  {program} version
  {program} --version

Exit status: 0; 2 for invalid arguments.
`,
	}
}

// runVersion runs phantom version: it prints the program's version, commit, Go version and formats. It returns the exit status.
func runVersion(_ context.Context, c *cli.Console, self *cli.Command, args []string) int {
	rest, err := self.Parse(c, flag.NewFlagSet("version", flag.ContinueOnError), args)
	if err != nil {
		return cli.StatusOf(err)
	}
	if len(rest) > 0 {
		self.UsageError(c, fmt.Sprintf("unexpected argument %q", rest[0]))
		return cli.StatusBadInput
	}
	var settings []debug.BuildSetting
	if b, ok := debug.ReadBuildInfo(); ok {
		settings = b.Settings
	}
	fmt.Fprintf(c.Out, "phantom %s\ncommit: %s\ngo: %s %s/%s\nstorage formats: %s\nbackup formats: %s\ntime zones: IANA %s\n",
		version(), describeCommit(settings), runtime.Version(), runtime.GOOS, runtime.GOARCH,
		FormatRange(meta.FirstFormat, meta.Format), FormatRange(1, backup.Format), query.TimeZoneVersion())
	return cli.StatusOK
}

// version returns the version of the module that this program was built from.
func version() string {
	b, ok := debug.ReadBuildInfo()
	if !ok || b.Main.Version == "" {
		return "(devel)"
	}
	return b.Main.Version
}

// describeCommit returns the commit that the go command recorded in a build, or "unknown". It appends " (modified)" if the
// working tree differed.
func describeCommit(settings []debug.BuildSetting) string {
	var commit, note string
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			note = " (modified)"
		}
	}
	return cmp.Or(commit, "unknown") + note
}

// FormatRange returns a range of formats as "1 to 2", or as one number if it has only one.
func FormatRange(first, last uint64) string {
	if first == last {
		return fmt.Sprint(first)
	}
	return fmt.Sprintf("%d to %d", first, last)
}
