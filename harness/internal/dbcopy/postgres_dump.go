package dbcopy

import (
	"bytes"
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
	args := []string{"--no-password", "--no-tablespaces", "--no-publications", "--no-subscriptions", "--no-security-labels", "--no-blobs"}
	for _, table := range plan.hidden {
		args = append(args, "--exclude-table", table)
	}
	var before, after []string
	for _, r := range plan.sequences {
		last := "null"
		if r[1] != "" {
			last = r[1]
		}
		args, after = append(args, "--exclude-table-data", r[0]), append(after, "do "+sqlrows.Literal(fmt.Sprintf(setSequence, sqlrows.Literal(r[0]), last)))
	}
	// pg_dump can leave out an extension only from version 17 on. Its CREATE EXTENSION IF NOT EXISTS passes over an empty one.
	for i, name := range plan.extensions {
		before = append(before, fmt.Sprintf("insert into pg_extension values (%d, %s, 10, 11, false, '0')", 4_000_000_000+int64(i), sqlrows.Literal(name)))
	}
	if err := Execute(ctx, p.Admin(), before...); err != nil {
		return err
	}
	if err := p.dumpThroughRelay(ctx, bin, args); err != nil {
		return err
	}
	return Execute(ctx, p.Admin(), after...)
}

// dumpThroughRelay runs pipeDump, and its relay on a socket that only this user can reach.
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
	err = p.pipeDump(ctx, bin, append(args, "-h", dir, "-p", "5432", "-U", p.source.user))
	_ = listener.Close()
	if err == nil {
		return <-relayed
	}
	stop()
	cause := <-relayed
	if errors.As(cause, new(*pgconn.PgError)) || errors.As(cause, new(*pgconn.ConnectError)) { // pg_dump has only seen its connection close
		return fmt.Errorf("pg_dump: %w", cause)
	}
	return errors.Join(err, cause)
}

// pipeDump pipes pg_dump into psql.
func (p *postgresCopy) pipeDump(ctx context.Context, bin string, args []string) error {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PG") })
	env = append(env, "PGDATABASE="+p.name, "PGOPTIONS=-c synchronous_commit=off") // the relay ignores both
	dump := exec.CommandContext(ctx, filepath.Join(bin, "pg_dump"), args...)
	restore := exec.CommandContext(ctx, filepath.Join(bin, "psql"), "-X", "-q", "-v", "ON_ERROR_STOP=1", "-h", p.server.Host, "-p", "5432", "-U", administrator)
	var dumpErrors, restoreErrors bytes.Buffer
	dump.Env, dump.Stderr = env, &dumpErrors
	restore.Env, restore.Stderr = env, &restoreErrors
	pipe, err := dump.StdoutPipe()
	if err != nil {
		return err
	}
	if err := dump.Start(); err != nil {
		return err
	}
	restore.Stdin = pipe
	if err := restore.Run(); err != nil {
		_ = dump.Process.Kill()
		_ = dump.Wait()
		return fmt.Errorf("psql: %w: %s", err, strings.TrimSpace(dumpErrors.String()+restoreErrors.String()))
	}
	if err := dump.Wait(); err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(dumpErrors.String()))
	}
	return nil
}
