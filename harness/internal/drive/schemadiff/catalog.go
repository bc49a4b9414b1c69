package schemadiff

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

// A Kind is a kind of object.
type Kind string

// The kinds.
const (
	Table       Kind = "table"
	View        Kind = "view"
	Column      Kind = "column"
	Default     Kind = "default"
	NotNull     Kind = "not-null"
	Index       Kind = "index"
	Constraint  Kind = "constraint"
	ForeignKey  Kind = "foreign-key"
	Trigger     Kind = "trigger" // or a rule
	Policy      Kind = "policy"  // or the switch for all of a table
	Grant       Kind = "grant"
	Option      Kind = "option" // of storage
	Replication Kind = "replication"
	Statistics  Kind = "statistics"
	Sequence    Kind = "sequence"
	Function    Kind = "function"
	Type        Kind = "type"
	Label       Kind = "label" // of an enum
	Setting     Kind = "setting"
	Extension   Kind = "extension"
	Role        Kind = "role"
	Schema      Kind = "schema"
	Operator    Kind = "operator"   // or a cast or a collation
	Remote      Kind = "remote"     // a subscription or a foreign server
	Annotation  Kind = "annotation" // affects no query: a comment, the validation of a constraint, a default privilege, an event trigger
	Rows        Kind = "rows"       // of a table; a catalog has only the place of each column
)

// An ID names an object. Table has only a schema, or nothing, for one that belongs to no table. Detail tells those with one name apart.
type ID struct {
	Kind         Kind
	Table        trace.Relation
	Name, Detail string
}

// String returns a name without blanks, such as column:users.mail.
func (id ID) String() string {
	parts := []string{id.Table.Schema, id.Table.Name, id.Name}
	if parts[0] == "public" {
		parts[0] = ""
	}
	name := strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), ".")
	return string(id.Kind) + ":" + strings.ReplaceAll(name, " ", "_")
}

// A Catalog has the definition of each object. Definitions may have secrets. That of a grant is its role, or empty for all roles.
type Catalog map[ID]string

// position is the Detail of the last value of a sequence, and of the number that it has left.
const position = "position"

// Marks in definitions.
const (
	Unlogged = " UNLOGGED"
	Invalid  = " INVALID"
)

const (
	ofUser    = ` n.nspname !~ '^pg_' and n.nspname <> 'information_schema'`
	ofTable   = `select n.nspname, c.relname, `
	tables    = ` from pg_class c join pg_namespace n on n.oid = c.relnamespace and` + ofUser + ` and c.relkind in ('r', 'p', 'm', 'v', 'f')`
	columns   = tables + ` join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped and not c.relispartition`
	functions = ` from pg_proc p join pg_namespace n on n.oid = p.pronamespace and` + ofUser +
		` and p.oid not in (select objid from pg_depend where deptype = 'e' and classid = 'pg_proc'::regclass)`
	types     = ` from pg_type t join pg_namespace n on n.oid = t.typnamespace and` + ofUser
	sequences = ` from pg_sequence s join pg_class q on q.oid = s.seqrelid join pg_namespace n on n.oid = q.relnamespace and` + ofUser + `
		left join pg_depend d on d.classid = 'pg_class'::regclass and d.objid = q.oid and d.deptype in ('a', 'i') left join pg_class c on c.oid = d.refobjid`
	privilege = `concat(x.grantee, ' ', x.privilege_type), case when x.grantee <> 0 then pg_get_userbyid(x.grantee) end`
)

// queries return schema, table, name, detail and definition. PhantomDB must answer the first essentialQueries, and lacks some of the other kinds.
var queries = []struct {
	kind Kind
	sql  string
}{
	{Table, ofTable + `'', '', concat(c.relkind, pg_get_expr(c.relpartbound, c.oid), case when c.relpersistence = 'u' then '` + Unlogged + `' end)` + tables + ` where c.relkind <> 'v'`},
	{View, ofTable + `'', '', concat(pg_get_viewdef(c.oid), c.reloptions)` + tables + ` where c.relkind = 'v'`},
	{Column, ofTable + `a.attname, '', concat(format_type(a.atttypid, a.atttypmod), ' ', a.attcollation)` + columns},
	{NotNull, ofTable + `a.attname, '', ''` + columns + ` where a.attnotnull`},
	{Default, ofTable + `a.attname, '', concat(a.attidentity, ' ', a.attgenerated, ' ', pg_get_expr(d.adbin, c.oid))` + columns +
		` left join pg_attrdef d on d.adrelid = c.oid and d.adnum = a.attnum where a.atthasdef or a.attidentity <> ''`},
	{Index, ofTable + `x.relname, '', concat(pg_get_indexdef(x.oid), case when not i.indisvalid and x.relkind = 'i' then '` + Invalid + `' end)` + tables +
		` join pg_index i on i.indrelid = c.oid join pg_class x on x.oid = i.indexrelid`},
	{Constraint, ofTable + `k.conname, '', replace(pg_get_constraintdef(k.oid), ' NOT VALID', '')` + tables + ` join pg_constraint k on k.conrelid = c.oid where k.contype in ('c', 'p', 'u', 'x')`},
	{ForeignKey, ofTable + `k.conname, p.relname, replace(pg_get_constraintdef(k.oid), ' NOT VALID', '')` + tables +
		` join pg_constraint k on k.conrelid = c.oid and k.conparentid = 0 join pg_class p on p.oid = k.confrelid`},
	{Trigger, ofTable + `t.tgname, '', concat(pg_get_triggerdef(t.oid), ' ', t.tgenabled)` + tables + ` join pg_trigger t on t.tgrelid = c.oid where not t.tgisinternal or t.tgenabled <> 'O'`},
	{Function, `select n.nspname, '', p.proname, pg_get_function_identity_arguments(p.oid), case when p.prokind <> 'a' then pg_get_functiondef(p.oid) end` + functions},

	{Rows, ofTable + `a.attname, '', concat(c.oid, ' ', a.attnum)` + columns + ` where c.relkind in ('r', 'p')`},
	{Table, ofTable + `'', 'query', concat(md5(pg_get_viewdef(c.oid)), c.relispopulated)` + tables + ` where c.relkind = 'm'`},
	{Table, ofTable + `'', 'children', string_agg(i.inhrelid::regclass::text, ' ' order by i.inhrelid)` + tables + ` left join pg_inherits i on i.inhparent = c.oid where c.relkind = 'r' group by 1, 2`},
	{Trigger, ofTable + `r.rulename, 'rule', concat(pg_get_ruledef(r.oid), ' ', r.ev_enabled)` + tables + ` join pg_rewrite r on r.ev_class = c.oid where r.ev_type <> '1'`},
	{Policy, ofTable + `'', '', concat(c.relforcerowsecurity, c.relowner)` + tables + ` where c.relrowsecurity`},
	{Policy, `select schemaname, tablename, policyname, '', concat_ws(' ', permissive, roles, cmd, qual, with_check) from pg_policies`},
	{Grant, ofTable + `'', ` + privilege + tables + `, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) x`},
	{Grant, ofTable + `a.attname, ` + privilege + columns + `, aclexplode(a.attacl) x`},
	{Grant, `select n.nspname, '', p.proname, p.proargtypes::text || ` + privilege + functions + `, aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) x`},
	{Grant, `select n.nspname, '', '', ` + privilege + ` from pg_namespace n, aclexplode(coalesce(n.nspacl, acldefault('n', n.nspowner))) x where` + ofUser},
	{Grant, ofTable + `q.relname, ` + privilege + sequences + `, aclexplode(coalesce(q.relacl, acldefault('s', q.relowner))) x`},
	{Option, ofTable + `split_part(o, '=', 1), '', split_part(o, '=', 2)` + tables + `, unnest(c.reloptions) o where c.relkind <> 'v'`},
	{Option, ofTable + `'toast.' || split_part(o, '=', 1), '', split_part(o, '=', 2)` + tables + ` join pg_class t on t.oid = c.reltoastrelid, unnest(t.reloptions) o`},
	{Option, ofTable + `a.attname, 'storage', concat(a.attstorage, to_jsonb(a) ->> 'attcompression')` + columns},
	{Replication, ofTable + `'', '', concat(c.relreplident, (select min(indkey::text) from pg_index where indrelid = c.oid and indisreplident))` + tables + ` where c.relreplident in ('f', 'n', 'i') and c.relkind = 'r'`},
	{Replication, `select t.schemaname, t.tablename, pubname, '', concat(p.pubinsert, p.pubupdate, p.pubdelete, p.pubtruncate, to_jsonb(t) ->> 'rowfilter',
		(select to_jsonb(r) ->> 'prattrs' from pg_publication_rel r where prpubid = p.oid and prrelid = format('%I.%I', t.schemaname, t.tablename)::regclass))
		from pg_publication_tables t join pg_publication p using (pubname)`},
	{Statistics, ofTable + `s.stxname, '', pg_get_statisticsobjdef(s.oid)` + tables + ` join pg_statistic_ext s on s.stxrelid = c.oid`},
	{Statistics, ofTable + `a.attname, 'column', concat(a.attstattarget, a.attoptions)` + columns + ` where a.attstattarget >= 0 or a.attoptions is not null`},
	{Sequence, ofTable + `q.relname, '', concat_ws(' ', s.seqtypid, s.seqincrement, s.seqmin, s.seqmax, s.seqcache, s.seqcycle, q.relfilenode)` + sequences},
	{Sequence, ofTable + `q.relname, '` + position + `', concat(sign(s.seqincrement) * coalesce(pg_sequence_last_value(q.oid), 0), ' ',
		(case when s.seqincrement > 0 then s.seqmax else s.seqmin end - coalesce(pg_sequence_last_value(q.oid), s.seqstart)::numeric) / s.seqincrement)` + sequences +
		` where case when q.relkind = 'S' then has_sequence_privilege(q.oid, 'select, usage') end`},
	{Type, `select n.nspname, '', t.typname, '', concat_ws(' ', t.typtype, format_type(t.typbasetype, t.typtypmod), t.typnotnull, t.typdefault,
		array(select pg_get_constraintdef(oid) from pg_constraint where contypid = t.oid order by 1),
		array(select attname || ' ' || format_type(atttypid, atttypmod) from pg_attribute where attrelid = t.typrelid order by attnum))` + types +
		` where t.typtype in ('d', 'e', 'r') or t.typrelid in (select oid from pg_class where relkind = 'c')`},
	{Label, `select n.nspname, '', t.typname, e.enumlabel, ''` + types + ` join pg_enum e on e.enumtypid = t.oid`},
	{Setting, `select '', '', split_part(s, '=', 1), concat(setdatabase, ' ', setrole), s from pg_db_role_setting, unnest(setconfig) s`},
	{Extension, `select '', '', extname, '', concat(extversion, ' ', extnamespace) from pg_extension`},
	{Role, `select '', '', rolname, '', concat(rolsuper, rolinherit, rolcanlogin, rolbypassrls, rolconnlimit, rolvaliduntil) from pg_roles`},
	{Role, `select '', '', pg_get_userbyid(member), roleid, '' from pg_auth_members`},
	{Schema, `select '', '', n.nspname, '', '' from pg_namespace n where` + ofUser},
	{Operator, `select '', '', name, id, '' from (select oprname, oid from pg_operator union all select 'cast', oid from pg_cast union all select collname, oid from pg_collation) x (name, id)
		where id >= 16384 and id not in (select objid from pg_depend where deptype = 'e')`},
	{Remote, `select '', '', subname, '', '' from pg_subscription union all select '', '', srvname, 'server', srvoptions::text from pg_foreign_server`},
	{Annotation, ofTable + `k.conname, '', ''` + tables + ` join pg_constraint k on k.conrelid = c.oid where not k.convalidated`},
	{Annotation, `select '', '', 'comments', '', md5(string_agg(description, ' ' order by description)) from pg_description where objoid >= 16384`},
	{Annotation, `select '', '', 'default-privileges', oid, defaclacl::text from pg_default_acl union all select '', '', evtname, oid, evtenabled::text from pg_event_trigger`},
}

const essentialQueries = 10

// Read reads the catalog of a copy. It changes the session's search_path, on which the texts of definitions depend.
func Read(ctx context.Context, conn *pgconn.PgConn, isPhantomDB bool) (Catalog, error) {
	if err := conn.Exec(ctx, "set search_path = pg_catalog; set statement_timeout = 0").Close(); err != nil {
		return nil, err
	}
	all := Catalog{}
	for i, q := range queries {
		rows, err := sqlrows.Query(ctx, conn, q.sql)
		mayLack := isPhantomDB && i >= essentialQueries && errors.As(err, new(*pgconn.PgError))
		if err != nil && !mayLack {
			return nil, fmt.Errorf("reading each %s of the catalog: %w", q.kind, err)
		}
		for _, r := range rows {
			all[ID{q.kind, trace.Relation{Schema: r[0], Name: r[1]}, r[2], r[3]}] = r[4]
		}
	}
	return all, nil
}

// Has reports whether an object without a detail exists.
//
//go:noinline
func (c Catalog) Has(kind Kind, table trace.Relation, name string) bool {
	_, ok := c[ID{Kind: kind, Table: table, Name: name}]
	return ok
}

// HasRelation reports whether a table or a view exists.
//
//go:noinline
func (c Catalog) HasRelation(r trace.Relation) bool { return c.Has(Table, r, "") || c.Has(View, r, "") }

// ColumnsFilledBy returns the defaults and identities that take their values from a sequence, in the order of their names.
func (c Catalog) ColumnsFilledBy(sequence trace.Relation) (columns []ID) {
	for id, definition := range c {
		if id.Kind != Default {
			continue
		}
		isIdentity := !strings.HasPrefix(definition, " ") && id.Table.Schema == sequence.Schema && c.Has(Sequence, id.Table, sequence.Name)
		if isIdentity || (strings.Contains(definition, "nextval(") && ReachOfText(definition).Does(Any, sequence.Name)) {
			columns = append(columns, id)
		}
	}
	slices.SortFunc(columns, func(a, b ID) int { return strings.Compare(a.String(), b.String()) })
	return columns
}

// ValuesLeft returns how many values a sequence can still give out, 0 if that is hidden.
func (c Catalog) ValuesLeft(sequence ID) float64 {
	sequence.Detail = position
	_, left := parsePosition(c[sequence])
	return left
}

func parsePosition(definition string) (last, left float64) {
	_, _ = fmt.Sscan(definition, &last, &left) // both stay 0 for an empty one
	return last, left
}
