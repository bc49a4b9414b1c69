package dbcopy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// A dumpPlan says what pg_dump must leave out for the user's role.
type dumpPlan struct {
	// hidden are the tables that the role cannot read, and does not need.
	hidden []string
	// sequences are those whose state pg_dump cannot read. Each has its name, and its last value if the role may know it.
	sequences []sqlrows.Row
	// emptied are the tables of extensions whose rows the role cannot read.
	emptied []string
	// views are the materialized views that have rows.
	views      []string
	extensions []extension
	// lacking names each privilege that the role lacks for a dump.
	lacking error
}

const (
	isReadable = `(has_schema_privilege(%[1]s.relnamespace, 'usage') and has_table_privilege(%[1]s.oid, 'select'))`
	// notOfExtension leaves out the tables that CREATE EXTENSION makes.
	notOfExtension = ` and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')`

	// The statements of the role $1 may reach a table that the dump cannot read: by a privilege, or through a foreign key, a parent or a view.
	unreadableQuery = `select ` + qualifiedName + `, has_table_privilege($1::name, c.oid, 'insert, update, delete') or has_any_column_privilege($1::name, c.oid, 'select')
		or exists (select from (select conrelid, confrelid from pg_constraint where contype = 'f' union all select inhrelid, inhparent from pg_inherits) l (a, b)
			join pg_class o on o.oid in (a, b) where c.oid in (a, b) and %[2]s)
		or exists (select from pg_depend d join pg_rewrite w on w.oid = d.objid where d.classid = 'pg_rewrite'::regclass and d.refobjid = c.oid and w.ev_class <> c.oid)
		from` + userRelations + ` and c.relkind in ('r', 'p') and not %[1]s` + notOfExtension + ` order by 1`
	restrictedQuery = `select ` + qualifiedName + ` from` + userRelations + ` and c.relkind in ('r', 'p') and row_security_active(c.oid) and %s` + notOfExtension + ` order by 1`
	sequencesQuery  = `select ` + qualifiedName + `, case when has_sequence_privilege(c.oid, 'usage') then pg_sequence_last_value(c.oid) end
		from` + userRelations + ` and c.relkind = 'S' and not %s` + notOfExtension + ` order by 1`
	emptiedQuery = `select ` + qualifiedName + ` from pg_class c join pg_namespace n on n.oid = c.relnamespace
		where c.oid in (select unnest(extconfig) from pg_extension) and (row_security_active(c.oid) or not %s)`
	viewsQuery = relationsQuery + ` and c.relkind = 'm' and c.relispopulated` + notOfExtension + ` order by c.oid`
)

// shownNames bounds a list of tables in a message.
const shownNames = 5

// planDump returns what a dump must leave out. The load runs as role.
func (s *Source) planDump(ctx context.Context, conn *pgconn.PgConn, role string) (plan dumpPlan, err error) {
	readable := fmt.Sprintf(isReadable, "c")
	unreadable, err1 := sqlrows.Query(ctx, conn, fmt.Sprintf(unreadableQuery, readable, fmt.Sprintf(isReadable, "o")), []byte(role))
	restricted, err2 := sqlrows.Column(ctx, conn, fmt.Sprintf(restrictedQuery, readable))
	extensions, err3 := sqlrows.Text(ctx, conn, extensionsQuery)
	emptied, err4 := sqlrows.Column(ctx, conn, fmt.Sprintf(emptiedQuery, readable))
	views, err5 := sqlrows.Column(ctx, conn, viewsQuery)
	sequences, err6 := sqlrows.Query(ctx, conn, fmt.Sprintf(sequencesQuery, readable))
	plan = dumpPlan{emptied: emptied, views: views, sequences: sequences}
	if err := cmp.Or(err1, err2, err3, err4, err5, err6, json.Unmarshal([]byte(extensions), &plan.extensions)); err != nil {
		return plan, err
	}
	var needed []string
	for _, r := range unreadable {
		if r[1] == "t" {
			needed = append(needed, r[0])
		} else {
			plan.hidden = append(plan.hidden, r[0])
		}
	}
	if len(needed) > 0 {
		plan.lacking = fmt.Errorf("%s lacks SELECT on %s, which the statements may use: GRANT pg_read_all_data TO %[1]s allows the copy", s.UserSQL, textfmt.ListFirst(needed, shownNames))
	}
	if len(restricted) > 0 {
		plan.lacking = errors.Join(plan.lacking, fmt.Errorf("row-level security hides rows of %s from %s: connect as a role with BYPASSRLS, or as their owner. "+
			"With options='-c role=%[2]s' in the address the load still runs under the policies", textfmt.ListFirst(restricted, shownNames), s.UserSQL))
	}
	return plan, nil
}

// checkTemplate returns an error that names what the role lacks for CREATE DATABASE ... TEMPLATE.
func (s *Source) checkTemplate(ctx context.Context, conn *pgconn.PgConn) error {
	rows, err := sqlrows.Query(ctx, conn, `select rolsuper or rolcreatedb, datistemplate, datdba::regrole from pg_roles, pg_database
		where rolname = session_user and datname = current_database()`)
	if err != nil {
		return err
	}
	if rows[0][0] != "t" {
		err = fmt.Errorf("--disposable creates databases: ALTER ROLE %s CREATEDB allows that", s.UserSQL)
	}
	if !s.OwnsDatabase && rows[0][1] != "t" {
		err = errors.Join(err, fmt.Errorf("--disposable uses %s as a template, which only its owner may: GRANT %s TO %s, or leave the flag out", s.DatabaseSQL, rows[0][2], s.UserSQL))
	}
	return err
}
