package sqlgate

import (
	"errors"
	"flag"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/drive/migration"
)

// migrateFlags describe a migration that the user's own tool runs.
type migrateFlags struct {
	line               string
	variables, allowed []string
	isUnconfined       bool
}

func (m *migrateFlags) define(fs *flag.FlagSet) {
	fs.StringVar(&m.line, "migrate", "", "shell `command` of your migration tool, to judge on copies of the database; {url} in it is a copy's address")
	fs.Func("migrate-env", "`variable` in which --migrate gets a copy's URL, or NAME=TEMPLATE such as DB_PORT={port}; several may be given", func(text string) error {
		m.variables = append(m.variables, text)
		return nil
	})
	fs.Func("migrate-allow", "TCP `port`, or path of a Unix socket, that --migrate may connect to besides the copy; several may be given", func(text string) error {
		m.allowed = append(m.allowed, text)
		return nil
	})
	fs.BoolVar(&m.isUnconfined, "migrate-unconfined", false, "let --migrate connect anywhere, also to your database if its files have the address; only Linux can do without")
}

// prepareCommand makes --migrate the migration. Its command learns none of the withheld addresses.
func (o *options) prepareCommand(c *cli.Console, withheld []string) (err error) {
	switch {
	case o.migrate.line == "" && (len(o.migrate.variables)+len(o.migrate.allowed) > 0 || o.migrate.isUnconfined):
		return errors.New("--migrate-env, --migrate-allow and --migrate-unconfined: expected --migrate with them")
	case o.migrate.line == "":
		return nil
	case len(o.changeArgs) > 0 || o.diffPath != "" || o.transactions == migration.PerFile:
		return errors.New("--migrate runs the whole migration: expected no --change, --git-diff or --single-transaction")
	}
	command := &migration.Command{
		Line: o.migrate.line, Variables: o.migrate.variables, Withheld: make([]*pgconn.Config, len(withheld)), ShowsValues: o.showsErrors,
		Allowed: o.migrate.allowed, IsUnconfined: o.migrate.isUnconfined,
		Show: func(line string) { c.Remark("versus", "| %s", errorkinds.Printable(line)) },
	}
	for i, address := range withheld {
		if command.Withheld[i], err = sqladdress.Parse(address); err != nil {
			return err
		}
	}
	o.migration = command
	return command.Check()
}

// withholdOwnPort also keeps --migrate from the port on which the source itself listens. Its address may be that of a pooler.
func (g *gate) withholdOwnPort() error {
	command, ok := g.migration.(*migration.Command)
	port, err := strconv.ParseUint(g.source.Settings["port"].Value, 10, 16)
	if !ok || err != nil {
		return nil
	}
	direct := g.source.Config.Copy()
	direct.Port = uint16(port)
	command.Withheld = append(command.Withheld, direct)
	if err := command.Check(); err != nil {
		return &migration.StepError{Err: err}
	}
	return nil
}
