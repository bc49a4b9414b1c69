package dbcopy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// setSequence sets a sequence that pg_dump could not read: to its last value if that is known, and in any case beyond its column.
const setSequence = `declare last bigint := %[2]s; highest bigint; query text; begin
	select format('select max(%%I)::bigint from %%s', attname, attrelid::regclass) into query from pg_depend join pg_attribute on (attrelid, attnum) = (refobjid, refobjsubid)
		where classid = 'pg_class'::regclass and objid = to_regclass(%[1]s) and deptype in ('a', 'i') and atttypid in (20, 21, 23);
	if query is not null then execute query into highest; end if;
	perform setval(to_regclass(%[1]s), greatest(last, highest));
	exception when numeric_value_out_of_range then null; end`

// restoreDump fills the copy. bin has the programs.
func (p *postgresCopy) restoreDump(ctx context.Context, bin string, plan dumpPlan) error {
	args := []string{"--no-password", "--no-tablespaces", "--no-subscriptions", "--no-security-labels", "--no-blobs"}
	for _, table := range plan.hidden {
		args = append(args, "--exclude-table", table)
	}
	var absent, after []string
	for _, r := range plan.sequences {
		last := "null"
		if r[1] != "" {
			last = r[1]
		}
		args, after = append(args, "--exclude-table-data", r[0]), append(after, "do "+sqlrows.Literal(fmt.Sprintf(setSequence, sqlrows.Literal(r[0]), last)))
	}
	emptied := slices.Concat(plan.emptied, plan.views)
	for _, e := range plan.extensions {
		if e.isLeftOut {
			absent = append(absent, e.Members...)
		}
		if e.isLeftOut || e.Name == cron {
			emptied = append(emptied, e.Tables...)
		}
	}
	for _, table := range emptied {
		args = append(args, "--exclude-table-data", table)
	}
	// Through a pipe, the source would keep its locks for as long as the restore takes.
	path := filepath.Join(p.scratch.Dir(), "dump.sql")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return err
	}
	if err := retryAfterLocks(ctx, func() error { return p.dumpThroughRelay(ctx, bin, append(args, "--no-sync", "--file", path)) }); err != nil {
		return err
	}
	if err := errors.Join(p.runDump(ctx, bin, path, absent), os.Remove(path)); err != nil {
		return err
	}
	if err := errors.Join(Execute(ctx, p.Admin(), after...), p.isolate(ctx)); err != nil {
		return err
	}
	return p.refreshViews(ctx, plan.views)
}

// refreshViews fills the materialized views. The restore would stop at one that needs another server.
func (p *postgresCopy) refreshViews(ctx context.Context, views []string) error {
	for len(views) > 0 { // a view may need a later one
		var failed []string
		var code string
		for _, view := range views {
			err := Execute(ctx, p.Admin(), "refresh materialized view "+view)
			if answer, ok := errors.AsType[*pgconn.PgError](err); ok {
				failed = append(failed, view)
				code = cmp.Or(code, answer.Code)
			} else if err != nil {
				return err
			}
		}
		if len(failed) == len(views) {
			p.note("The copy cannot refresh %s (SQLSTATE %s), so reads of that fail.", textfmt.ListFirst(failed, shownNames), code)
			break
		}
		views = failed
	}
	return nil
}

// dumpThroughRelay runs pg_dump, and its relay on a socket that only this user can reach.
func (p *postgresCopy) dumpThroughRelay(ctx context.Context, bin string, args []string) error {
	dir, err := os.MkdirTemp("", "dump")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", filepath.Join(dir, ".s.PGSQL.5432"))
	if err != nil {
		return err
	}
	relaying, stop := context.WithCancel(ctx)
	defer stop()
	relayed := make(chan error, 1)
	go func() { relayed <- relayDump(relaying, listener, p.source.dumpConfig()) }()
	output, err := p.client(ctx, bin, "pg_dump", append(args, "-h", dir, "-U", p.source.user)...).CombinedOutput()
	_ = listener.Close()
	if err == nil {
		return <-relayed
	}
	stop()
	cause := <-relayed
	if errors.Is(cause, errGaveWay) || errors.As(cause, new(*pgconn.PgError)) || errors.As(cause, new(*pgconn.ConnectError)) { // pg_dump has only seen its connection close
		return fmt.Errorf("pg_dump: %w", cause)
	}
	return errors.Join(fmt.Errorf("%w: %s", err, bytes.TrimSpace(output)), cause)
}

// client returns a command for pg_dump or psql, without the variables that are meant for the user's server.
func (p *postgresCopy) client(ctx context.Context, bin, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, filepath.Join(bin, program), args...)
	c.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PG") })
	c.Env = append(c.Env, "PGPORT=5432", "PGDATABASE="+p.name, "PGOPTIONS=-c synchronous_commit=off") // the relay ignores the last two
	return c
}

// runDump runs the dump in a file on the copy, which lacks the objects absent.
func (p *postgresCopy) runDump(ctx context.Context, bin, path string, absent []string) error {
	dump, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dump.Close()
	psql := p.client(ctx, bin, "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-h", p.server.Host, "-U", administrator)
	var output bytes.Buffer
	psql.Stderr = &output
	input, err := psql.StdinPipe()
	if err != nil {
		return err
	}
	if err := psql.Start(); err != nil {
		return err
	}
	writeErr := errors.Join(withoutGrants(input, dump, absent), input.Close())
	if err := psql.Wait(); err != nil {
		return fmt.Errorf("psql: %w: %s", err, bytes.TrimSpace(output.Bytes()))
	}
	return writeErr
}
