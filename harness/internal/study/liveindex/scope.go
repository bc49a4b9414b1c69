package liveindex

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// A role is what a statement has to do with a table.
type role string

const (
	// writer names the table and changes rows, so it may pay for an index.
	writer role = "writer"
	// reader names the table, or reaches it through a view, a function, a trigger or a foreign key.
	reader role = "reader"
	// committer ends a transaction. PhantomDB writes the entries of indexes then.
	committer role = "committer"
	// otherReader and otherWriter use other tables. They show how the server's speed has changed.
	otherReader role = "other reader"
	otherWriter role = "other writer"
	// bystander is DDL, a setting, or a query of the catalog.
	bystander role = ""
)

// A scope has the names by which statements reach a table, in lower case. The view has only their text, so a column or a comment with such
// a name counts too. That adds noise, but hides nothing.
type scope struct {
	// own are the table and its partitions. indirect are views and functions. onWrite are tables with a trigger or a foreign key.
	own, indirect, onWrite []string
}

// referencesQuery returns each object with a text that names what it uses, and whether only a write follows it. It locks no table, as printing
// a definition would. So views and bodies with BEGIN ATOMIC get their names from pg_depend, and such a body counts as a write if it may be one.
const referencesQuery = `with named as (select 'pg_class'::regclass::oid as class, oid, relname::text as name from pg_class where oid >= 16384
		union all select 'pg_proc'::regclass::oid, oid, proname::text from pg_proc where oid >= 16384),
	uses as (select classid, objid, name from pg_depend join named on class = refclassid and named.oid = refobjid)
	select relname::text, name, false from pg_class c join pg_rewrite r on ev_class = c.oid
		join uses on classid = 'pg_rewrite'::regclass and objid = r.oid where relkind = 'v'
	union all select proname::text, case when provolatile = 'v' then 'delete from ' else '' end || name, false from pg_proc p
		join uses on classid = 'pg_proc'::regclass and objid = p.oid
	union all select proname::text, prosrc, false from pg_proc where oid >= 16384 and prokind in ('f', 'p')
		and prolang not in (select oid from pg_language where lanname in ('c', 'internal'))
	union all select relname::text, proname::text, true from pg_trigger join pg_class c on c.oid = tgrelid join pg_proc p on p.oid = tgfoid where not tgisinternal
	union all select parent.relname::text, child.relname::text, true from pg_constraint
		join pg_class parent on parent.oid = confrelid join pg_class child on child.oid = conrelid where contype = 'f'
	union all select parent.relname::text, child.relname::text, false from pg_inherits
		join pg_class parent on parent.oid = inhparent join pg_class child on child.oid = inhrelid`

func (s *session) scopeOf(ctx context.Context, table string) (*scope, error) {
	members, err := sqlrows.QueryYielding(ctx, s.conn, `select lower(relname) from pg_class
		where oid = to_regclass($1) or oid in (select relid from pg_partition_tree(to_regclass($1)))`, []byte(table))
	if err != nil {
		return nil, err
	}
	var own []string
	for _, r := range members {
		own = append(own, r[0])
	}
	references, err := sqlrows.Query(ctx, s.conn, referencesQuery)
	sc := &scope{own: own}
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for _, r := range references {
			name, text, names := strings.ToLower(r[0]), strings.ToLower(r[1]), &sc.indirect
			isOnWrite := r[2] == "t"
			if isOnWrite {
				names = &sc.onWrite
			}
			if !slices.Contains(own, name) && !slices.Contains(*names, name) && sc.isReachedBy(text, isOnWrite || writes.MatchString(text)) {
				*names = append(*names, name)
				hasGrown = true
			}
		}
	}
	return sc, err
}

func (sc *scope) isReachedBy(text string, isWrite bool) bool {
	return mentions(text, sc.own) || mentions(text, sc.indirect) || (isWrite && mentions(text, sc.onWrite))
}

// These match SQL in lower case.
var (
	usesRows     = regexp.MustCompile(`^[\s(]*(select|with|table|insert|update|delete|merge|copy|call|prepare|execute|declare)\b`)
	commits      = regexp.MustCompile(`^\s*(commit|end)\b`)
	writes       = regexp.MustCompile(`(?s)\b(insert|merge)\s+into\b|\bdelete\s+from\b|\bupdate\b.*\bset\b|\bcopy\b.*\bfrom\s+stdin\b`)
	readsCatalog = regexp.MustCompile(`\bpg_\w|\binformation_schema\b`)
	plainInsert  = regexp.MustCompile(`^\s*insert\b`)
	searches     = regexp.MustCompile(`\b(select|where)\b`)
	word         = regexp.MustCompile(`[\pL_][\pL\pN_$]*`)
)

func (sc *scope) roleOf(sql string) role {
	text := strings.ToLower(sql)
	keywords := sqllex.WithoutLiterals(text)
	isWrite := writes.MatchString(keywords)
	switch {
	case commits.MatchString(keywords):
		return committer
	case !usesRows.MatchString(keywords):
		return bystander
	case isWrite && mentions(text, sc.own):
		return writer
	case sc.isReachedBy(text, isWrite):
		return reader
	case readsCatalog.MatchString(keywords):
		return bystander
	case isWrite:
		return otherWriter
	}
	return otherReader
}

// mayUse reports whether a statement could search an index with some columns, which are SQL.
func (sc *scope) mayUse(sql, columns string) bool {
	text := strings.ToLower(sql)
	switch r := sc.roleOf(sql); {
	case r != reader && r != writer:
		return false
	case mentions(text, sc.indirect) || (writes.MatchString(text) && mentions(text, sc.onWrite)):
		return true
	case plainInsert.MatchString(text) && !searches.MatchString(text):
		return false
	}
	return mentions(text, append(word.FindAllString(strings.ToLower(columns), -1), "natural"))
}

// mentions reports whether a text has one of some names, other than as a part of a longer word.
func mentions(text string, names []string) bool {
	continuesWord := func(i int) bool {
		return i >= 0 && i < len(text) && (text[i] == '_' || ('a' <= text[i] && text[i] <= 'z') || ('0' <= text[i] && text[i] <= '9'))
	}
	return slices.ContainsFunc(names, func(name string) bool {
		name = strings.ReplaceAll(name, `"`, `""`)
		for from := 0; ; from++ {
			i := strings.Index(text[from:], name)
			if i < 0 {
				return false
			}
			from += i
			if !continuesWord(from-1) && !continuesWord(from+len(name)) {
				return true
			}
		}
	})
}
