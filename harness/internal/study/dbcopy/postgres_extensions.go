package dbcopy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// An extension is one of the source. All names but Name are SQL.
type extension struct {
	Name, NameSQL string
	// IsNeeded says that an object of the user depends on one of its members.
	IsNeeded bool
	// Members have no argument lists. Tables are those whose rows pg_dump copies.
	Members, Tables []string

	isLeftOut bool
}

const extensionsQuery = `select coalesce(json_agg(x), '[]') from (select e.extname as name, quote_ident(e.extname) as namesql,
	exists (select from pg_depend m join pg_depend d on (d.refclassid, d.refobjid) = (m.classid, m.objid)
		where m.refobjid = e.oid and m.deptype = 'e' and d.deptype = 'n' and d.classid <> 'pg_rewrite'::regclass
		and not exists (select from pg_depend x where (x.classid, x.objid) = (d.classid, d.objid) and x.deptype in ('e', 'i', 'a') and d.classid not in ('pg_class'::regclass, 'pg_attrdef'::regclass)
			or x.deptype = 'e' and (x.classid, x.objid) = (d.classid, d.objid))) as isneeded,
	array(select distinct split_part((pg_identify_object(classid, objid, 0)).identity, '(', 1) from pg_depend
		where refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e') as members,
	e.extconfig::regclass[]::text[] as tables from pg_extension e where e.extname <> 'plpgsql' order by 1) x`

// cron is the only extension that a copy preloads, since migrations call its functions. The workers of others would change the data.
const cron = "pg_cron"

// moveCron restarts the server with the scheduler of pg_cron in a database. The extension can only be created there, and only jobs there run.
func (p *postgresCopy) moveCron(ctx context.Context, database string) error {
	if err := Execute(ctx, p.server, alterSystem("cron.database_name", database)); err != nil {
		return err
	}
	return p.scratch.Restart(ctx)
}

// tryExtensions marks the extensions that the copy cannot create, or returns an error if it needs them. To be installed is not enough:
// some must be preloaded.
func (p *postgresCopy) tryExtensions(ctx context.Context, extensions []extension) (missing error) {
	var names []string
	for i, e := range extensions {
		err := Execute(ctx, p.Admin(), "begin; create extension if not exists "+e.NameSQL+" cascade; rollback")
		switch {
		case err == nil:
		case !errors.As(err, new(*pgconn.PgError)):
			return err
		case e.IsNeeded:
			missing = errors.Join(missing, fmt.Errorf("the database needs the extension %s, which PostgreSQL on this machine cannot create: "+
				"install it, or give versus clones with --clone: %w", e.Name, err))
		default:
			extensions[i].isLeftOut = true
			names = append(names, e.Name)
			// pg_dump can leave out an extension only from version 17 on. Its CREATE EXTENSION IF NOT EXISTS passes over an empty one.
			empty := fmt.Sprintf("insert into pg_extension values (%d, %s, 10, 11, false, '0')", 4_000_000_000+int64(i), sqlrows.Literal(e.Name))
			if err := Execute(ctx, p.Admin(), empty); err != nil {
				return err
			}
		}
	}
	if len(names) > 0 {
		p.note("The copy lacks the extensions that this machine lacks or would have to preload: %s.", strings.Join(names, ", "))
	}
	return missing
}

var grantLine = regexp.MustCompile(`^(?:GRANT|REVOKE) [^\t]+? ON [A-Z ]+ ((?:"[^"]*"|[^" (])+)[^\t]*;\r?\n$`)

// withoutGrants copies a dump, except the grants on objects that the copy lacks. No option of pg_dump leaves out those on the members of
// an extension.
func withoutGrants(to io.Writer, dump io.Reader, objects []string) error {
	in, out := bufio.NewReader(dump), bufio.NewWriter(to)
	for {
		line, readErr := in.ReadSlice('\n')
		if m := grantLine.FindSubmatch(line); m == nil || !slices.Contains(objects, string(m[1])) {
			if _, err := out.Write(line); err != nil {
				return err
			}
		}
		if errors.Is(readErr, io.EOF) {
			return out.Flush()
		} else if readErr != nil && !errors.Is(readErr, bufio.ErrBufferFull) {
			return readErr
		}
	}
}
