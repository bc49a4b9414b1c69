package workload

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
)

// An Origin identifies the database from whose statements and rows a workload was generated. An empty field is unknown.
type Origin struct {
	// address still matches after pg_upgrade or a restore.
	address string
	// system is PostgreSQL's system identifier, which standbys share. PhantomDB does not show one, so all its clusters have the same.
	system string
	// database is an OID. A pooler may offer a database under any name.
	database string
}

// The origin is a sentence of the first paragraph, which 0.4.0 ignores. That release wrote only the sentence of generated.
const originFormat = "Origin: %q, system %q, database %q."

var generated = regexp.MustCompile(`The workload has \d+ statements? from pg_stat_statements|Origin: "`)

func (o Origin) String() string { return fmt.Sprintf(originFormat, o.address, o.system, o.database) }

// Identify returns the origin that a workload from a database has.
func Identify(ctx context.Context, config *pgconn.Config) (Origin, error) {
	o := Origin{address: fmt.Sprintf("%s:%d/%s", config.Host, config.Port, cmp.Or(config.Database, config.User))}
	conn, err := sqladdress.Connect(ctx, config)
	if err != nil {
		return o, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	ask := func(sql string) string {
		text, _ := sqlrows.Text(ctx, conn, sql) // a role may lack the privilege
		return text
	}
	o.database = ask("select oid from pg_catalog.pg_database where datname = current_database()")
	if sqladdress.IsPhantomDB(ask("select version()")) {
		o.system = "PhantomDB"
	} else {
		o.system = ask("select system_identifier from pg_catalog.pg_control_system()")
	}
	return o, nil
}

// mayBe reports whether nothing tells two databases apart.
func (o Origin) mayBe(other Origin) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return o.address == other.address || (!differ(o.system, other.system) && !differ(o.database, other.database))
}

// An OriginError says that a generated workload could overwrite the real data of a database.
type OriginError struct{ workload, reason string }

func (e *OriginError) Error() string {
	return fmt.Sprintf("%s%s may write sampled values over real rows, and %s: use a copy of the database, or allow the writes with --write-origin", e.workload, Ending, e.reason)
}

// CheckOrigin returns an *OriginError if the workload is generated, it may write with the chosen scripts, and a node may be its origin.
func (w *Workload) CheckOrigin(ctx context.Context, chosen []*pgbench.Script, nodes []*pgconn.Config) error {
	if !generated.MatchString(w.About) || !slices.ContainsFunc(append([]*pgbench.Script{w.Setup, w.Finish, w.Start}, chosen...), mayWrite) {
		return nil
	}
	var origin Origin
	sentence := w.About[max(strings.Index(w.About, `Origin: "`), 0):]
	if _, err := fmt.Sscanf(sentence, originFormat, &origin.address, &origin.system, &origin.database); err != nil {
		return &OriginError{w.Name, "does not say from which database it was generated"}
	}
	for _, node := range nodes {
		target, err := Identify(ctx, node)
		if err != nil { // clients would reach it later
			return err
		}
		if origin.mayBe(target) {
			return &OriginError{w.Name, target.address + " appears to be the database from which it was generated"}
		}
	}
	return nil
}

func mayWrite(s *pgbench.Script) bool {
	for _, sql := range s.Statements() {
		if pgbench.MayWrite(sql) {
			return true
		}
	}
	return false
}
