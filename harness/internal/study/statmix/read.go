package statmix

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
)

// A Statement is a row of pg_stat_statements, or the sum of several.
type Statement struct {
	Query, Role                        string
	Calls, Rows, Milliseconds, Buffers float64
}

func (s *Statement) add(other Statement) {
	s.Calls += other.Calls
	s.Rows += other.Rows
	s.Milliseconds += other.Milliseconds
	s.Buffers += other.Buffers
}

// IsHidden reports whether the statement is of another role, and the view does not show its text.
func (s *Statement) IsHidden() bool { return s.Query == hiddenText }

// Since returns what the counters of a later Read have gained over an earlier one. A statement that was reset or evicted counts whole.
func Since(earlier, later []Statement) (gained []Statement) {
	type key struct{ query, role string }
	sumByKey := func(list []Statement) (sums map[key]*Statement, order []key) {
		sums = map[key]*Statement{}
		for _, s := range list {
			k := key{s.Query, s.Role}
			if sums[k] == nil {
				sums[k] = &Statement{Query: s.Query, Role: s.Role}
				order = append(order, k)
			}
			sums[k].add(s)
		}
		return sums, order
	}
	old, _ := sumByKey(earlier)
	now, order := sumByKey(later)
	for _, k := range order {
		s := now[k]
		if o := old[k]; o != nil && o.Calls <= s.Calls {
			s.add(Statement{Calls: -o.Calls, Rows: -o.Rows, Milliseconds: -o.Milliseconds, Buffers: -o.Buffers})
		}
		if s.Calls > 0 || s.Query == lostText {
			gained = append(gained, *s)
		}
	}
	return gained
}

func (s *Statement) perCall() work {
	return work{s.Rows / max(s.Calls, 1), s.Buffers / max(s.Calls, 1)}
}

// MainRole returns the role with the most calls that read or change rows, or "".
func MainRole(statements []Statement) (role string) {
	calls := map[string]float64{}
	for _, s := range statements {
		if usesRows(s.Query) && !readsCatalog.MatchString(s.Query) && !strings.HasPrefix(s.Role, "unknown (OID=") { // the view outlives a role
			calls[s.Role] += s.Calls
		}
		if calls[s.Role] > calls[role] {
			role = s.Role
		}
	}
	return role
}

// hiddenText stands for the statement of another role, and lostText for those that the view has not kept.
const hiddenText, lostText = "<insufficient privilege>", "<lost>"

// ErrNoView says that a server does not collect statements.
var ErrNoView = errors.New("without a script the workload comes from pg_stat_statements, which this server lacks: " +
	"add it to shared_preload_libraries, restart, and run CREATE EXTENSION pg_stat_statements; or name a script")

var (
	// notOfApplication matches the statements of tools, such as the dump of an earlier copy.
	notOfApplication = regexp.MustCompile(`(?is)^\s*(copy [^(].* to stdout|(?-i:COPY .* TO stdout|SELECT last_value, is_called FROM |.* FOR KEY SHARE OF x$)|explain|lock table .* in access share mode|` +
		`prepare (dump|get)\w+\(pg_catalog\.oid\)|execute (dump|get)\w+\(|call phantom_)`)
	readsCatalog = regexp.MustCompile(`(?i)^\s*select pg_catalog\.|\b(from|join)\s+\(?"?(pg_\w|information_schema\b)`)
	namedTable   = regexp.MustCompile(`(?i)\b(?:from|join|into|update)\s+(?:"?(\w+)"?\.)?"?(\w+)`)
)

// isOfCatalog reports whether a statement reads the catalog, and none of the user's tables.
func isOfCatalog(schema *diagnosis.Schema, sql string) bool {
	return readsCatalog.MatchString(sql) && !slices.ContainsFunc(namedTable.FindAllStringSubmatch(sql, -1), func(m []string) bool {
		return slices.ContainsFunc(schema.Tables, func(t *diagnosis.Table) bool {
			return strings.EqualFold(t.Name, m[2]) && (m[1] == "" || m[1] == t.Schema) && !strings.HasPrefix(t.Name, "pg_stat")
		})
	})
}

// Read returns the statements that clients have sent to a database.
func Read(ctx context.Context, config *pgconn.Config, database string) ([]Statement, error) {
	all, err := readView(ctx, config, database)
	if errors.Is(err, ErrNoView) && database != "postgres" { // the view shows all databases, and often is only in that one
		other := config.Copy()
		other.Database = "postgres"
		if found, wrong := readView(ctx, other, database); wrong == nil {
			return found, nil
		}
	}
	return all, err
}

func readView(ctx context.Context, config *pgconn.Config, database string) (all []Statement, err error) {
	var rows []sqlrows.Row
	// PhantomDB warns if a node does not answer.
	hasWarned := false
	config = config.Copy()
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		hasWarned = hasWarned || strings.HasPrefix(n.Message, "some calls are not counted")
	}
	err = sqladdress.With(ctx, config, func(conn *pgconn.PgConn) error {
		schema, err := sqlrows.Text(ctx, conn, "select quote_ident(nspname) || '.' from pg_extension e join pg_namespace n on n.oid = e.extnamespace where extname = 'pg_stat_statements'")
		if err != nil {
			return err
		}
		view := schema + "pg_stat_statements"
		rows, err = sqlrows.Query(ctx, conn, "select to_jsonb(s), pg_get_userbyid(userid) from "+view+" s where dbid = (select oid from pg_database where datname = $1) order by query", []byte(database))
		if err == nil && (hasWarned || mayHaveLost(ctx, conn, view, database)) {
			all = append(all, Statement{Query: lostText})
		}
		return err
	})
	if answer, ok := errors.AsType[*pgconn.PgError](err); ok && (answer.Code == "42P01" || answer.Code == "55000") { // no view; not loaded
		return nil, ErrNoView
	}
	for _, r := range rows {
		row := struct {
			Query       string
			Calls, Rows float64
			Toplevel    *bool
			Execution   float64 `json:"total_exec_time"`
			Planning    float64 `json:"total_plan_time"`
			Total       float64 `json:"total_time"` // up to version 1.7
			Hits        float64 `json:"shared_blks_hit"`
			Misses      float64 `json:"shared_blks_read"`
		}{}
		if err := json.Unmarshal([]byte(r[0]), &row); err != nil {
			return nil, fmt.Errorf("reading pg_stat_statements: %w", err)
		}
		isNested := row.Toplevel != nil && !*row.Toplevel // a function's statements count in its caller
		if !isNested && row.Calls > 0 && !notOfApplication.MatchString(row.Query) {
			all = append(all, Statement{cmp.Or(row.Query, lostText), r[1], row.Calls, row.Rows, row.Execution + row.Planning + row.Total, row.Hits + row.Misses})
		}
	}
	return all, err
}

// mayHaveLost reports whether the view is switched off, perhaps for one role or one kind of statement, or has dropped rare statements to make room.
func mayHaveLost(ctx context.Context, conn *pgconn.PgConn, view, database string) bool {
	const isOff = ` or coalesce(current_setting('pg_stat_statements.track', true), '') = 'none'
		or coalesce(current_setting('pg_stat_statements.track_utility', true), '') = 'off' or coalesce(current_setting('compute_query_id', true), '') = 'off'
		or exists (select from pg_db_role_setting where setdatabase in (0, (select oid from pg_database where datname = $1))
			and array_to_string(setconfig, ' ') ~* 'pg_stat_statements.track=none|(pg_stat_statements.track_utility|compute_query_id)=(of|f|n|0)') from `
	answer, err := sqlrows.Text(ctx, conn, "select dealloc > 0"+isOff+view+"_info", []byte(database))
	if err != nil { // before version 1.9; a full view drops 5 %
		answer, _ = sqlrows.Text(ctx, conn, "select count(*) >= 0.9 * coalesce(current_setting('pg_stat_statements.max', true), '1000')::int"+isOff+view, []byte(database))
	}
	return answer != "f"
}
