package admin

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/query/backup"
)

// RestoreCommand returns the command phantom restore.
func RestoreCommand() *cli.Command {
	return &cli.Command{
		Name: "restore", Usage: "DIR ADDRESS [flags]", Run: runRestore,
		Summary: "restore a backup",
		Help: `Restore writes a backup to an empty cluster with any number of nodes, or a single
database or table to a cluster in use. The restored data becomes visible all at once,
at the end. An interrupted restore resumes with the same command.

Examples:

  {program} restore /backups/shop db1:5432,db2:5432                 # everything in the latest backup
  {program} restore /backups/shop db1:5432 --at 20260131T120000.000Z
  {program} restore /backups/shop db1:5432/shop --table orders      # with its foreign keys, triggers and policies
  {program} restore /backups/shop db1:5432/shop --table orders --as orders_before --bare
  {program} restore /backups/shop db1:5432 --database shop --as shop_before
  {program} restore /backups/shop db1:5432 --cancel                 # cancel an interrupted restore

DIR can also be a file that phantom backup has written as a stream.

Exit status: 0 if everything was restored; 1 if not; 2 for invalid arguments.
`,
	}
}

// runRestore parses the arguments of phantom restore, runs it, and returns the exit status.
func runRestore(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	var o backup.RestoreOptions
	fs := flag.NewFlagSet("restore", flag.ContinueOnError)
	fs.StringVar(&o.Name, "at", "", "`name` of the backup; default: the latest that has the database")
	fs.StringVar(&o.Database, "database", "", "`name` of a single database to restore, or of the database with --table; default for --table: the database in ADDRESS")
	fs.StringVar(&o.Table, "table", "", "`name` of a single table to restore")
	fs.StringVar(&o.As, "as", "", "new `name` of the database or table; default: its old name")
	fs.BoolVar(&o.Bare, "bare", false, "restore a table without its foreign keys, triggers and policies, and do without roles that the cluster lacks")
	fs.BoolVar(&o.Verify, "verify", false, "compare the restored data with the backup before it becomes visible")
	fs.IntVar(&o.Workers, "workers", 16, "`number` of key ranges to write in parallel")
	cancel := fs.Bool("cancel", false, "cancel an interrupted restore, and remove its data")
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	if len(rest) != 2 {
		self.UsageError(c, "expected a directory and an address")
		return cli.StatusBadInput
	}
	if o.Workers < 1 {
		self.UsageError(c, fmt.Sprintf("--workers is %d, expected 1 or more", o.Workers))
		return cli.StatusBadInput
	}
	if err := restore(ctx, c, rest[0], rest[1], o, *cancel); err != nil {
		complainOfBackup(c, "restore", err)
		return cli.StatusMiss
	}
	return cli.StatusOK
}

// restore restores a backup from directory to the cluster at address, and shows the progress. With cancel it discards an
// interrupted restore instead.
func restore(ctx context.Context, c *cli.Console, folder, address string, o backup.RestoreOptions, cancel bool) (err error) {
	f, err := backup.Open(folder)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	n, err := OpenBackupNode(address)
	if err != nil {
		return err
	}
	defer n.Close(ctx)
	if cancel {
		return backup.Cancel(ctx, n, f, o)
	}
	began, p := time.Now(), cli.StartProgress(c, "starting the restore, elapsed")
	n.reportRetries(p, "restore")
	o.Progress = progressDisplay(p, "restoring")
	m, err := backup.Restore(ctx, n, f, o)
	p.Close()
	if err != nil {
		return asInterrupted(ctx, err, "run the same command to resume, or with --cancel to remove the restored data")
	}
	fmt.Fprintf(c.Out, "backup %s restored in %v\n", m.Name, time.Since(began).Round(100*time.Millisecond))
	return nil
}
