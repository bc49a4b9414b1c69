package admin

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/query/backup"
)

// BackupCommand returns the command phantom backup.
func BackupCommand() *cli.Command {
	return &cli.Command{
		Name: "backup", Usage: "ADDRESS DIR [flags]", Run: runBackup,
		Summary: "back up a running database",
		Help: `Backup copies a consistent snapshot of a running cluster to a directory. After the first
backup in a directory, only changed data is stored; still, each backup is complete and
can be restored on its own. An interrupted backup resumes with the same command.

Examples:

  {program} backup db1:5432,db2:5432 /backups/shop           # again each night
  {program} backup db1:5432 /backups/shop --keep 14          # and remove all but the latest 14
  {program} backup db1:5432 - | ssh store 'cat > shop.tar'   # as a stream
  {program} backup db1:5432 /backups/before --as-of 3m       # as it was before a mistake
  {program} backup --data /var/lib/phantomdb /backups/last   # from a stopped node, if the majority is lost
  {program} backup --list /backups/shop
  {program} backup --verify /backups/shop                    # check all blocks of the latest backup

ADDRESS is an SQL address, as for phantom sql. With several addresses, the backup
continues when a node stops. Use phantom restore to restore a backup.

Exit status: 0 if the backup is complete; 1 if it failed; 2 for invalid arguments; 3 if it
was made from data directories that lack commits of some tables.
`,
	}
}

// A backupSpec has the flags of phantom backup.
type backupSpec struct {
	options      backup.CreateOptions
	list, verify bool
	name         string
	directories  []string
}

// runBackup runs phantom backup, and returns its exit status. It takes a backup, or with --list or --verify examines a directory.
func runBackup(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	var s backupSpec
	fs := flag.NewFlagSet("backup", flag.ContinueOnError)
	fs.StringVar(&s.options.Database, "database", "", "`name` of the only database to back up; default: all")
	fs.Func("as-of", "`time` whose rows to back up, such as '2026-01-31 14:05:00+01', or 10m for ten minutes ago; within the nodes' --history; default: now", func(text string) (err error) {
		s.options.AsOf, err = parseAsOf(text, time.Now())
		return err
	})
	fs.Func("data", "data `directory` of a stopped node to read instead of an address; repeat it for each node that has survived", func(dir string) error {
		s.directories = append(s.directories, dir)
		return nil
	})
	fs.BoolVar(&s.options.Full, "full", false, "store all data again, even if earlier backups in the directory have it")
	fs.IntVar(&s.options.Workers, "workers", 4, "`number` of key ranges to read in parallel")
	fs.IntVar(&s.options.Keep, "keep", 0, "`number` of backups of this cluster or --database to keep in the directory; default: all")
	fs.BoolVar(&s.list, "list", false, "list the backups in a directory or a file")
	fs.BoolVar(&s.verify, "verify", false, "verify the checksums of a backup in a directory or a file")
	fs.StringVar(&s.name, "at", "", "`name` of the backup to verify; default: the latest")
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	if problem := s.usageProblem(rest); problem != "" {
		self.UsageError(c, problem)
		return cli.StatusBadInput
	}
	switch {
	case s.list:
		err = listBackups(c, rest[0])
	case s.verify:
		err = s.verifyBackup(ctx, c, rest[0])
	case len(s.directories) > 0:
		err = s.createFromDirectories(ctx, c, rest[0])
	default:
		err = s.create(ctx, c, rest[0], rest[1])
	}
	if err != nil {
		if complainOfBackup(c, "backup", err); errors.Is(err, errGaps) {
			return cli.StatusMissing
		}
		return cli.StatusMiss
	}
	return cli.StatusOK
}

// usageProblem describes what is wrong with the flags and the arguments. It is empty if they are valid.
func (s *backupSpec) usageProblem(args []string) string {
	switch inspects := s.list || s.verify; {
	case inspects && len(args) != 1:
		return "--list and --verify expect one directory or file"
	case len(s.directories) > 0 && (inspects || len(args) != 1 || s.options.Keep != 0 || s.options.Database != ""):
		return "--data expects only the directory for the backup, and no --database, --keep, --list or --verify; repeat --data for each node"
	case !inspects && len(s.directories) == 0 && len(args) != 2:
		return "expected an address and a directory"
	case !s.options.AsOf.IsZero() && (inspects || s.options.Keep != 0):
		return "--as-of takes a backup that may not be the latest: expected no --keep, --list or --verify"
	case s.options.Keep != 0 && (inspects || args[1] == "-"):
		return "--keep removes backups from a directory after a new one: expected no -, --list or --verify"
	case s.name != "" && !s.verify:
		return "--at names the backup for --verify"
	case s.options.Keep < 0:
		return fmt.Sprintf("--keep is %d, expected 1 or more", s.options.Keep)
	case s.options.Workers < 1:
		return fmt.Sprintf("--workers is %d, expected 1 or more", s.options.Workers)
	}
	return ""
}

// create takes a backup of a running cluster.
func (s *backupSpec) create(ctx context.Context, c *cli.Console, address, folder string) error {
	n, err := OpenBackupNode(address)
	if err != nil {
		return err
	}
	defer n.Close(ctx)
	p := cli.StartProgress(c, "starting the backup, elapsed")
	n.reportRetries(p, "backup")
	_, _, err = s.write(ctx, c, p, n, folder)
	return err
}

// write takes a backup, closes p, and prints the size to out. It streams to standard output if folder is "-", and otherwise prunes old
// backups as --keep says.
func (s *backupSpec) write(ctx context.Context, c *cli.Console, p *cli.Progress, n backup.Node, folder string) (m *backup.Manifest, out io.Writer, err error) {
	began := time.Now()
	s.options.Progress = progressDisplay(p, "backing up")
	if out = c.Out; folder == "-" {
		out = c.Err
		restrictToOwner(c.Out)
		m, err = backup.Stream(ctx, n, c.Out, s.options)
	} else {
		m, err = backup.Create(ctx, n, folder, s.options)
	}
	p.Close()
	if err != nil && folder != "-" {
		return nil, nil, asInterrupted(ctx, err, "run the same command to resume")
	}
	if err != nil {
		return nil, nil, err
	}
	state := "complete"
	if len(s.directories) > 0 {
		state = "written"
	}
	fmt.Fprintf(out, "backup %s %s: %s read in %v, %s stored\n", m.Name, state, bytesText(m.Bytes), time.Since(began).Round(100*time.Millisecond), bytesText(m.Stored))
	if !s.options.AsOf.IsZero() && folder != "-" {
		fmt.Fprintf(out, "restore it with --at %s\n", m.Name)
	}
	return m, out, nil
}

// restrictToOwner keeps other accounts from reading a file to which the shell has redirected an archive.
func restrictToOwner(w io.Writer) {
	if f, ok := w.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			_ = f.Chmod(info.Mode().Perm() & 0o700) // not every file system has modes
		}
	}
}

// verifyBackup verifies the checksums of a backup and prints the result.
func (s *backupSpec) verifyBackup(ctx context.Context, c *cli.Console, folder string) error {
	f, err := backup.Open(folder)
	if err != nil {
		return err
	}
	p := cli.StartProgress(c, "verifying, elapsed")
	s.options.Progress = progressDisplay(p, "verifying")
	m, err := backup.Verify(ctx, f, s.name, s.options)
	p.Close()
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	fmt.Fprintf(c.Out, "backup %s is intact: %s verified\n", m.Name, bytesText(m.Bytes))
	return nil
}

// listBackups prints a table of the backups in a directory. It skips those whose manifest cannot be read, and returns their errors.
func listBackups(c *cli.Console, folder string) error {
	f, err := backup.Open(folder)
	if err != nil {
		return err
	}
	names, err := f.Names()
	t := &document.Table{Columns: append(document.Left("NAME", "SCOPE"), document.Right("SIZE", "STORED")...)}
	var bad []error
	for _, name := range names {
		m, err := f.Manifest(name)
		if err != nil {
			bad = append(bad, err)
			continue
		}
		scope := "cluster"
		if m.Database != "" {
			scope = "database " + m.Database
		}
		t.Add(document.Cells(m.Name, scope, bytesText(m.Bytes), bytesText(m.Stored))...)
	}
	document.Print(c, t)
	return errors.Join(append(bad, err, f.Close())...)
}

// progressDisplay returns a function that displays the progress of a backup or a restore, such as "restoring". The rate
// is that of the current phase. The function must not be called concurrently.
func progressDisplay(p *cli.Progress, activity string) func(backup.Progress) {
	phaseBegan, last, wasVerifying := time.Now(), time.Now(), false
	return func(at backup.Progress) {
		if at.Verifying != wasVerifying {
			phaseBegan, wasVerifying = last, at.Verifying
		}
		last = time.Now()
		p.SetText(DescribeProgress(activity, at, last.Sub(phaseBegan)))
	}
}

// DescribeProgress returns a progress line, to which the display appends the elapsed time. took is the duration of the
// current phase.
func DescribeProgress(activity string, at backup.Progress, took time.Duration) string {
	if at.Verifying {
		activity = "verifying"
	}
	text := activity + ": " + bytesText(at.Bytes)
	if at.Total > 0 {
		text += fmt.Sprintf(" of %s (%d%%)", bytesText(at.Total), 100*at.Bytes/at.Total)
	}
	return fmt.Sprintf("%s, %s/s, elapsed", text, bytesText(int64(float64(at.Bytes)/max(took.Seconds(), 0.001))))
}

// bytesText formats a size with a unit.
func bytesText(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	f, i := float64(n), 0
	for ; f >= 1024 && i < len(units)-1; i++ {
		f /= 1024
	}
	if i == 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", f, units[i])
}
