package liveindex

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

const markPrefix = "phantom tune --apply built this index as "

// mark is the comment on an index of ours. An index that the user creates under its name lacks it, and a renamed one names another.
func mark(name string) string {
	return markPrefix + name + ", and may drop it. Change this comment to make the index yours."
}

// A stored index is a row of the catalog.
type stored struct {
	schema, table             string // SQL
	name, comment, definition string
	isValid                   bool
	// isNeeded says that a constraint, a partitioned index or CLUSTER depends on it.
	isNeeded bool
	bytes    int64
	scans    float64
}

// A catalog has the indexes whose name or comment could be ours.
type catalog []stored

const catalogQuery = `select c.relnamespace::regnamespace, i.indrelid::regclass, c.relname, obj_description(c.oid, 'pg_class'), pg_get_indexdef(c.oid), i.indisvalid,
	i.indisunique or i.indisclustered or c.relispartition or exists (select from pg_constraint where conindid = c.oid), pg_relation_size(c.oid), s.idx_scan
	from pg_index i join pg_class c on c.oid = i.indexrelid left join pg_stat_user_indexes s on s.indexrelid = c.oid
	where c.relname ~ '_tune_[0-9a-f]{8}$' or c.oid in (select objoid from pg_description where starts_with(description, '` + markPrefix + `'))`

func (s *session) readCatalog(ctx context.Context) (all catalog, err error) {
	rows, err := sqlrows.QueryYielding(ctx, s.conn, catalogQuery)
	for _, r := range rows {
		all = append(all, stored{
			schema: r[0], table: r[1], name: r[2], comment: r[3], definition: r[4], isValid: r[5] == "t", isNeeded: r[6] == "t",
			bytes: int64(r.Number(7)), scans: r.Number(8),
		})
	}
	return all, err
}

// errGone says that the server has no trace of a part.
var errGone = errors.New("it was dropped")

// find returns the index of a part, or why there is none that is ours. The proof is the comment. A build that has failed has none,
// and leaves an invalid index, which serves no statement. Its mark is the random name, which the record had before the server.
func (c catalog) find(p *part) (stored, error) {
	i := slices.IndexFunc(c, func(x stored) bool { return x.schema == p.Schema && x.name == p.Name })
	if i < 0 {
		if slices.ContainsFunc(c, func(x stored) bool { return x.comment == mark(p.Name) }) {
			return stored{}, errors.New("it was renamed or moved")
		}
		return stored{}, errGone
	}
	x, isComplete := c[i], p.Definition != ""
	switch {
	case x.comment != mark(p.Name) && (isComplete || x.isValid || x.comment != ""):
		return stored{}, errors.New("it was replaced, or has another comment")
	case x.table != p.Table || (isComplete && x.definition != p.Definition):
		return stored{}, errors.New("its definition has changed")
	case x.isNeeded:
		return stored{}, errors.New("a constraint, a partitioned index or CLUSTER depends on it")
	}
	return x, nil
}

// owned returns the indexes of an entry that are ours, and why the last of the others is not.
func (c catalog) owned(e *entry) (ours catalog, whyNot error) {
	for _, p := range e.Parts {
		if x, err := c.find(p); err == nil {
			ours = append(ours, x)
		} else if whyNot == nil || !errors.Is(err, errGone) {
			whyNot = err
		}
	}
	return ours, whyNot
}

// ofOtherRecords returns the indexes that have our mark, but no entry.
func (c catalog) ofOtherRecords(r *record) catalog {
	return slices.DeleteFunc(slices.Clone(c), func(x stored) bool {
		return x.comment != mark(x.name) || slices.ContainsFunc(r.Entries, func(e *entry) bool { return slices.Contains(e.Names, x.schema+"."+x.name) })
	})
}

func (c catalog) bytes() (sum int64) {
	for _, x := range c {
		sum += x.bytes
	}
	return sum
}

func (c catalog) scans() (sum float64) {
	for _, x := range c {
		sum += x.scans
	}
	return sum
}

// A leaf is a table that has rows: a partition, or a table without partitions.
type leaf struct {
	schema, table string // SQL
	oid           string
	mayIndex      bool
}

// leavesOf returns the tables that need an index. An index of a partitioned table cannot be built or dropped without stopping its
// writers, so each partition gets an index of its own.
func (s *session) leavesOf(ctx context.Context, table string) (all []leaf, err error) {
	rows, err := sqlrows.QueryYielding(ctx, s.conn, `select relnamespace::regnamespace, oid::regclass, pg_has_role(relowner, 'usage') and has_schema_privilege(relnamespace, 'create'), oid
		from pg_class where relkind in ('r', 'm') and (oid = to_regclass($1) or oid in (select relid from pg_partition_tree(to_regclass($1)))) order by relname`, []byte(table))
	for _, r := range rows {
		all = append(all, leaf{schema: r[0], table: r[1], oid: r[3], mayIndex: r[2] == "t"})
	}
	return all, err
}

// checkPrivileges returns an error unless the role can index some table, and the server counts what a verdict needs.
func (s *session) checkPrivileges(ctx context.Context) error {
	rows, err := sqlrows.Query(ctx, s.conn, `select exists (select from pg_class c join pg_namespace n on n.oid = relnamespace where relkind in ('r', 'm')
		and nspname !~ '^pg_' and nspname <> 'information_schema' and pg_has_role(relowner, 'usage') and has_schema_privilege(n.oid, 'create')),
		current_setting('track_counts')`)
	switch {
	case err != nil:
		return err
	case rows[0][0] != "t":
		return errors.New("the role can index no table: connect as the owner of the tables, with CREATE on their schema")
	case !strings.EqualFold(rows[0][1], "on"):
		return errors.New("the server counts no scans of indexes: set track_counts = on")
	}
	return nil
}
