package dbcopy

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// createClosed returns the SQL that copies a database on its server. No role can connect to the copy until allowConnections. A new database
// admits all roles, and a REVOKE would not end the session of one that was faster.
func createClosed(name, template string) string {
	return fmt.Sprintf("create database %s template %s allow_connections false", name, template)
}

func allowConnections(name string) string {
	return "alter database " + name + " allow_connections true"
}

// grantsQuery returns the statements that give the database $1 the privileges of the current one, except CONNECT.
const grantsQuery = `select format('grant %s on database %I to %s', privilege_type, $1::text, case when grantee = 0 then 'public' else grantee::regrole::text end)
	from pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba))) where datname = current_database() and privilege_type <> 'CONNECT'`

// readAccess returns the statements that open a closed copy on the source's server. Only the user may connect: pg_hba.conf can keep a role
// with CONNECT out of the source by its name, which the copy lacks. Sessions act as other roles after their login.
func (s *Source) readAccess(ctx context.Context, conn *pgconn.PgConn) ([]string, error) {
	grants, err := sqlrows.Column(ctx, conn, grantsQuery, []byte(workDatabase))
	statements := []string{"revoke all on database " + workDatabase + " from public", "grant connect on database " + workDatabase + " to " + s.UserSQL}
	return append(append(statements, grants...), allowConnections(workDatabase)), err
}
