package differential_test

import "github.com/stretchr/testify/require"

// objects has names by their kind, such as "view" or "column t1", in the order of their creation. The generator takes them from
// PostgreSQL's catalog, and so needs no model of what a statement does.
type objects map[string][]string

// objectsFunction is immune to the client's role and search path.
const objectsFunction = `create schema reference; grant usage on schema reference to public;
create function reference.objects(who name) returns table (kind text, name text) stable security definer set search_path = pg_catalog
language sql as $$
	with r as (select oid, relname::text, relkind, relowner, relispartition from pg_class
		where relnamespace = 'public'::regnamespace and relkind in ('r', 'p', 'v', 'm') and oid >= 16384
			and relname not in ('keys', 'audit'))
	select kind, name from (
		select kind, relname, oid::int8 from r, unnest(array['relation',
			case when pg_has_role(who, relowner, 'usage') then 'owned' end,
			case relkind when 'v' then 'view' when 'm' then 'materialized' else 'table' end,
			case when relkind = 'p' then 'partitioned' when relkind = 'r' and not relispartition then 'plain' end,
			case when relkind in ('r', 'p') and not relispartition then 'unattached' end]) kind where kind is not null
		union all select kind || relname, attname::text, attnum from r join pg_attribute on attrelid = r.oid,
			unnest(array['column ', case when attgenerated = '' then 'writable ' end]) kind where attnum > 0 and not attisdropped and kind is not null
		union all select 'child ' || p.relname, c.relname, c.oid::int8 from pg_inherits join r p on p.oid = inhparent join r c on c.oid = inhrelid
		union all select 'parent ' || c.relname, p.relname, p.oid::int8 from pg_inherits join r p on p.oid = inhparent join r c on c.oid = inhrelid
		union all select 'bounds ' || relname, concat(partstrat, ' ', (select string_agg(typcategory::text, '' order by n)
			from unnest(partclass::oid[]) with ordinality k (class, n) join pg_opclass o on o.oid = class join pg_type t on t.oid = opcintype)), 0
			from r join pg_partitioned_table on partrelid = r.oid
		union all select 'constraint ' || relname, conname::text, c.oid::int8 from r join pg_constraint c on conrelid = r.oid
			where contype <> 't' and not exists (select from pg_constraint p where p.oid = c.conparentid and p.conrelid = c.conrelid)
		union all select 'index ' || r.relname, x.relname::text, x.oid::int8 from r join pg_index on indrelid = r.oid join pg_class x on x.oid = indexrelid
		union all select 'trigger ' || relname, tgname::text, t.oid::int8 from r join pg_trigger t on tgrelid = r.oid where not tgisinternal
		union all select 'policy ' || relname, polname::text, p.oid::int8 from r join pg_policy p on polrelid = r.oid
		union all select kind, proname::text, oid::int8 from pg_proc, unnest(array['function', 'function ' || split_part(proname, '_', 1),
			case when prorettype <> 'void'::regtype then 'function reader' end,
			case when pg_has_role(who, proowner, 'usage') then 'owned function' end]) kind
			where oid >= 16384 and proname ~ '_[0-9]+$' and kind is not null
		union all select 'stored', relname::text, oid::int8 from pg_class
			where oid >= 16384 and relnamespace = 'public'::regnamespace and relkind in ('r', 'm') and relispopulated
		union all select 'role', who::text, 0
	) o (kind, name, place) order by place, kind
$$`

func readObjects(reference *connection) objects {
	results, err := reference.results("select * from reference.objects(current_user)")
	require.NoError(reference.t, err)
	found := objects{}
	for _, row := range results[0].Rows {
		found[string(row[0])] = append(found[string(row[0])], string(row[1]))
	}
	return found
}
