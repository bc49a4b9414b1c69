package differential_test

// mixedSchema is the same in all mixed sessions.
var mixedSchema = []string{
	"create schema ann authorization ann; create schema bob authorization bob; grant usage on schema ann, bob to public; grant all on schema public to public",
	"create table keys (id int primary key); insert into keys select generate_series(0, 7); grant select, references on keys to public",
	"create table audit (body text); grant insert on audit to public",
	`create function record() returns trigger security {invoker|definer} language plpgsql as $$ begin
		insert into public.audit values (pg_catalog.concat_ws(' ', tg_name, tg_table_name, tg_op, current_user));
		return coalesce(new, old); end $$`,
	"create function skip() returns trigger language plpgsql as $$ begin return null; end $$",
}

// bodyForms are the ways to define a function by its result.
var bodyForms = []string{
	"language sql as $$ select %s $$", "language plpgsql as $$ begin return %s; end $$", "language sql return %s", "language sql begin atomic select %s; end",
}

// mixedGrammar has the alternatives of each placeholder, weighted by repetition. newMixer has the placeholders that depend on the
// catalog. {table: ...} and its like choose a relation, to which {this}, {column} and the expressions inside refer. {same}, {type},
// {constant} and {value} refer to the column that was chosen last.
//
// Each statement has one correct outcome. No expression fails on some values, and none that is evaluated for each row has an effect.
var mixedGrammar = map[string][]string{
	// Values and expressions.
	"int type":       {"int", "int", "bigint"},
	"text type":      {"text", "text", "varchar"},
	"time type":      {"timestamptz", "timestamptz", "timestamp", "date"},
	"bool type":      {"boolean"},
	"json type":      {"jsonb"},
	"array type":     {"text[]"},
	"bytes type":     {"bytea"},
	"int constant":   {"0", "1", "2", "3", "4", "5", "6", "7", "8"},
	"text constant":  {"'a'", "'b'", "'B'", "'cd'", "'ann'", "'bob'"},
	"time constant":  {"'2030-01-01'", "'2029-12-31 22:00'", "'2030-01-01 03:00+09'", "'2030-07-01 12:00'", "'infinity'"},
	"bool constant":  {"true", "false"},
	"json constant":  {"jsonb_build_object('k', {int constant})"},
	"array constant": {"array[{text constant}, {text constant}]"},
	"bytes constant": {"'a'", "'bc'"},
	"large text":     {"repeat('{a|b|c}', {large})"},
	"large json":     {"jsonb_build_object('k', {int constant}, 'more', {large text})"},
	"large array":    {"array[{text constant}, {large text}]"},
	"large bytes":    {"{large text}::bytea"},
	"comparison":     {"=", "=", "<", "<", "<>", ">="},
	"int operation": {
		"({int} + {int})", "({int} - {int})", "abs({int})", "length({text})", "coalesce({int}, {int})", "nullif({int}, {int})",
		"case when {bool} then {int} else {int} end", "({json} ->> 'k')::int", "{cardinality({array})|length({bytes})}",
	},
	"text operation": {"lower({text})", "upper({text})", "({text} || {text})", "left({text}, 1)", "coalesce({text}, {text})", "({int})::text", "({array})[1]"},
	"time operation": {"coalesce({time}, {time})", "greatest({time}, {time})", "({time} + interval '3 hours')"},
	"bool operation": {
		"({int} {comparison} {int})", "({int} {comparison} {int})", "({text} {comparison} {text})", "({time} {comparison} {time})",
		"({bool} {and|or|or} {bool})", "({{int}|{text}} is {|not|not} null)", "({int} {|not} in ({int}, {int}))", "({int} is distinct from {int})",
	},
	"int lookup": {"{call: int}", "{call: int}", "{subquery: (select {count(*)|max({int column})} from {this} {where})}"},
	"text lookup": {
		"{call: text}", "{call: text}", "{subquery: (select max({text column}) from {this} {where})}",
		"current_user::text", "current_setting('{timezone|search_path}')", "({time})::text",
	},
	"time lookup": {"{call: time}", "{subquery: (select min({time column}) from {this} {where})}"},
	"bool lookup": {
		"{call: bool}", "{subquery: exists (select from {this} where {bool})}", "({text} = current_user::text)",
		"({int} {in|not in|= any|< all} {subquery: (select {int column} from {this} {where})})",
	},
	"where": {"", "where {bool}", "where {column} {comparison} {constant}"},

	// Queries and changes of rows.
	"only": {"", "", "", "only"},
	"query": {
		"{relation: select * from {only} {this} {where}}",
		"{table: select tableoid::regclass, * from {this} {where}}",
		"{subquery: select {int}, {text}, {{time}|{bool}} from {this} {where}}",
		"{subquery: select {column}, count(*), sum({int column}) from {this} {where} group by 1}",
		"{joined: select x::text, y::text from {this}}",
	},
	"function call": {"select {call: reader}"},
	"insert":        {"{table: insert into {this} {rows} {|on conflict do nothing|on conflict do nothing}}"},
	"write": {
		"{insert}", "{insert}", "{view: insert into {this} {rows}}",
		"{relation: update {only} {this} set {writable} = {{constant}|{value}} {where}}",
		"{table: update {this} set {writable} = {constant} {where}}",
		"{relation: delete from {only} {this} where {column} = {constant}}",
	},
	"change of partition": {"{partitioned: {child: update {this} set {{writable}|{int column}} = {constant}}}"},
	"change":              {"{write}", "{write}", "{write} returning *", "{table: insert into {this} {rows} on conflict (id) do update set {writable} = {constant}}"},

	// Tables and their families.
	"default":   {"default {constant}", "default {constant}", "default {without columns: {value}}"},
	"deferral":  {"", "", "deferrable", "deferrable initially deferred"},
	"reference": {"references {keys|keys|{table: {this} (id)}} {|on delete cascade|on delete set null|on update cascade} {deferral}"},
	"column definition": {
		"{new column} {type}", "{new column} {type} {default}", "{new column} {type} {|not null} {default}",
		"{new column: int} int {|{default}} {{reference}|unique|check ({same} <> {constant})}",
	},
	"columns":       {"id int {|primary key|primary key}, {new column: text} {type}, {column definition} {|, {column definition}}"},
	"key":           {"range ({int column})", "list ({int column})", "hash ({{int column}|{text column}})", "{range|list} ({text column})", "range ({time column})", "{composite key}", "{composite key}", "{composite key}", "{composite key}"},
	"composite key": {"{range|hash} (({int column} + length({text column})))", "list (left({text column}, 1))", "{range|hash|hash} ({int column}, {text column})"},
	"bounds h N":    {"for values with (modulus 2, remainder {0|1})"},
	"bounds h NS":   {"{bounds h N}"},
	"bounds h S":    {"{bounds h N}"},
	// Null stands alone. Beside other values, PostgreSQL's ATTACH does not look for them in the default partition.
	"bounds l N":  {"default", "for values in ({0, 1, 2|3, 4|5, 6|null})"},
	"bounds l S":  {"default", "for values in ({'a', 'ann'|'b', 'bob'|'c', 'cd', 'B'|null})"},
	"bounds r N":  {"default", "for values from {(minvalue) to (3)|(3) to (6)|(6) to (2104)}"},
	"bounds r S":  {"default", "for values from {(minvalue) to ('ab')|('ab') to ('bob')|('bob') to (maxvalue)}"},
	"bounds r D":  {"default", "for values from {(minvalue) to ('2030-01-01')|('2030-01-01') to ('2031-01-01')}"},
	"bounds r NS": {"default", "for values from {(minvalue, minvalue) to (3, 'b')|(3, 'b') to (5, 'ab')|(5, 'ab') to (maxvalue, maxvalue)}"},
	"create plain table": {
		"{new table: create table public.t{unique} ({columns})}",
		"{new table: create table public.t{unique} (id int primary key, {column definition}, {column definition}) {|shard by range|shard by hash (id) buckets 2}}",
	},
	"create partitioned table": {"{new table: create table public.t{unique} (id int, {new column: text} {type}, {column definition}, {column definition}) partition by {key}}"},
	"create partition":         {"{own partitioned: create table public.t{unique} partition of {this} {bounds} {||||partition by {key}}}"},
	"create child": {
		"{own plain: create table public.t{unique} ({|{column definition}|{column} {type}|primary key (id)}) inherits ({this}{||, {own plain: {this}}})}",
	},
	"create table": {
		"{create plain table}", "{create partition}", "{create partition}", "{create child}",
		"{table: create table public.t{unique} (like {this} {|including all|including constraints})}",
	},
	"column command": {
		"add {column definition}", "add {column definition}", "add {column definition}", "add {column definition}",
		"add {new column: int} int generated always as ({immutable: {int}}) stored",
		"drop {any column} {|cascade}", "drop {any column} {|cascade}",
		"alter {column} set {default}", "alter {column} set {default}", "alter {column} set {default}", "alter {column} drop default",
		"alter {column} {set|set|drop} not null", "alter {column} type {type} {||using {immutable: {value}}}",
	},
	"constraint command": {
		"add {|constraint c{1|2}} check ({immutable: {bool}} or {int column} < 8) {||not valid|no inherit}",
		"add {unique|primary key} ({column}{|, {column}})", "add {|constraint c{1|2}} foreign key ({int column}) {reference} {||not valid}",
		"drop constraint {its constraint} {|cascade}", "validate constraint {its constraint}",
	},
	"trigger command": {"{enable|disable} trigger {all|user|{its trigger}}", "enable {replica|always} trigger {its trigger}"},
	"command": {
		"{column command}", "{column command}", "{column command}", "{column command}", "{column command}", "{constraint command}", "{constraint command}",
		"{{trigger command}|inherit {plain: {this}}|no inherit {parent: {this}}}",
	},
	"alter columns": {"{own table: alter table {|{only}} {this} {column command}{|, {column command}|, {column command}|, {column command}}{|, {column command}}}"},
	"alter table": {
		"{own table: alter table {only} {this} {command}{|, {command}|, {command}, {command}}}",
		"{own table: alter table {only} {this} {{constraint command}|{trigger command}}}",
	},
	"rename": {"{own relation: alter table {this} rename {column} to {other name}}", "{own relation: alter table {this} rename to t{unique}}"},
	"attach": {
		"{own partitioned: alter table {this} detach partition {child: {this}}}",
		"{own partitioned: alter table {this} attach partition {unattached: {this}} {bounds}}",
		`{own partitioned: create table public.t{unique} (like {this} {|including all});
			alter table t{latest} {command}; alter table {this} attach partition t{latest} {bounds}}`,
		"{own plain: alter table {this} {inherit {own plain: {this}}|no inherit {parent: {this}}}}",
	},
	"index": {
		"{own table: create {|unique} index i{unique} on {only} {this} ({column}{|, {column}}) {|||where {immutable: {bool}}}}",
		"{own table: create index i{unique} on {this} (({immutable: {{int}|{text}}}))}",
		"{own table: drop index {its index}}",
		"{own partitioned: alter index {its index} attach partition {child: {its index}}}",
	},
	"create trigger": {
		`{own table: create trigger g{unique} {before|after|after} {insert|insert or update or delete|insert or update or delete|update of {column}}
			on {this} for each {row|row|row|statement} execute function public.record()}`,
	},
	"trigger": {
		"{create trigger}", "{create trigger}", "{own table: drop trigger {its trigger} on {this}}", "{own table: alter table {only} {this} {trigger command}}",
		"{own table: create trigger g{unique} before {insert|update} on {this} for each row when (new.{column} = {constant}) execute function public.skip()}",
	},
	"remove": {"{own table: {drop table|truncate|truncate only} {this} {|cascade}}"},

	// Views, functions, operators and policies.
	"view query": {
		"{subquery: select {int} as id, {text} as tag, {{time} as due|{bool} as ok} from {this} {where}}",
		"{{relation: select * from {only} {this} {where}}|{renamed: select * from {this} {where}}}",
	},
	"create view": {"create view public.v{unique} {||with (security_invoker)|with (security_barrier)} as {view query}"},
	"view definition": {
		"{create view}", "{create view}", "{relation: create view public.v{unique} as select * from {this} where {bool} with check option}",
		"create materialized view public.v{unique} as {view query}", "{own materialized: refresh materialized view {this}}", "{own view: drop view {this} {|cascade}}",
	},
	"function options": {"security {invoker|definer|definer} {||set {setting}}"},
	"create reader": {
		"create function {function body: int returns bigint stable {function options} {body: {int}}}",
		"create function {function body: text returns text stable {function options} {body: {text}}}",
		"create function {function body: text returns text stable {function options} {body: {text}}}",
		"create function {function body: bool returns boolean stable {function options} {body: {bool}}}",
		"create function {function body: time returns timestamptz stable {function options} {body: ({time})::timestamptz}}",
	},
	"effect": {"{write}", "{write}", "{insert}", "select {call: write}"},
	"create writer": {
		"create function {function body: write returns void {function options} language sql {as $$ {effect} $$|begin atomic {effect}; end}}",
		"create function {function body: write returns void {function options} language plpgsql as $$ begin {{insert}|perform {call: write}}; end $$}",
	},
	"alter function": {
		"alter function {function} {security {definer|invoker}|set {setting}|set {setting}|reset all}", "drop function {function} {|cascade}",
	},
	// These take the place of built-in functions and operators, if the search path has their schema before pg_catalog.
	"text shadow": {"returns text stable language sql as $$ select pg_catalog.concat('run by ', current_user) $$"},
	"int shadow":  {"returns int immutable language sql as 'select 3'"},
	"shadow functions": {
		`create function {home}.lower(text) {text shadow}; create function {same home}.length(text) {int shadow}
			{|; create function {same home}.upper(text) {text shadow}; create function {same home}.abs(int) {int shadow}}`,
	},
	"shadow operators": {
		`create function {home}.joined(text, text) {text shadow}; create function {same home}.added(int, int) {int shadow};
			create function {same home}.greater(int, int) returns boolean immutable language sql as 'select $1 > $2';
			create operator {same home}.|| (leftarg = text, rightarg = text, function = {same home}.joined);
			create operator {same home}.{+|-} (leftarg = int, rightarg = int, function = {same home}.added);
			create operator {same home}.{=|<} (leftarg = int, rightarg = int, function = {same home}.greater)`,
	},
	"shadow": {
		"{shadow functions}", "{shadow operators}", "drop function {home}.{lower|length|upper|abs} {|cascade}",
		"drop function {home}.{joined|added|greater} cascade", "create function {home}.{upper|lower}(varchar) {text shadow}",
	},
	"temporary table": {"{table: create temporary table {this} (like public.{this})}", "discard temp", "discard temp"},
	"create policy": {
		`{own table: alter table {this} enable row level security;
			create policy p{unique} on {this} {||as restrictive} {policy command}}`,
	},
	"policy command": {
		"{|to {role}} using ({bool})", "{|to {role}} using ({bool}) with check ({bool})", "for {select|update|delete} using ({bool})", "for insert with check ({bool})",
	},
	"policy": {
		"{create policy}", "{own table: alter policy {its policy} on {this} {to {role}|using ({bool})}}", "{own table: drop policy {its policy} on {this}}",
		"{own table: alter table {this} {force|no force|disable} row level security}",
	},

	// Roles and settings.
	"role":      {"ann", "ann", "bob", "bob", "staff"},
	"privilege": {"all", "select", "select", "insert", "select, update", "select, delete", "{select|update|insert} ({column})"},
	"grant": {
		"{own relation: grant {privilege} on {this} to {{role}|public|{role} with grant option}}", "{own relation: revoke {privilege} on {this} from {{role}|public} cascade}",
		"{grant execute on function {function} to {role}|revoke execute on function {function} from public}", "{grant staff to bob|revoke staff from ann|grant ann to bob}",
		"alter role {role} {bypassrls|nobypassrls|noinherit}",
	},
	"owner":          {"{own relation: alter table {this} owner to {role}}", "alter function {function} owner to {{role}|boss}"},
	"path":           {"{shadowing path}", "{shadowing path}", "{public|public,ann|public,pg_temp}"},
	"shadowing path": {"{ann|bob|ann,bob|bob,ann},pg_catalog,public"},
	"zone":           {"UTC", "Asia/Tokyo", "America/Los_Angeles"},
	"setting": {
		"search_path = {path}", "search_path = {path}", "timezone = '{zone}'", "session_replication_role = {replica|replica|origin}", "row_security = {on|off}",
	},
	"option": {"", "-c search_path={path}", "-c search_path={path}", "-c timezone={zone}", "-c session_replication_role=replica", "-c session_replication_role=replica"},
	"set": {
		"set {setting}", "set {setting}", "set local {setting}", "reset {search_path|timezone|session_replication_role|row_security}",
		"select set_config({'search_path', '{path}'|'timezone', '{zone}'|'session_replication_role', 'replica'}, {true|false})",
		"alter {role {me}|role {role} in database mixed|database mixed} set {setting}",
	},
	"log in": {`\connect -reuse-previous=on "user={ann|ann|bob|bob|boss} options='{option}'"`},
	"switch role": {
		"{log in}", "{log in}", "set session authorization {ann|bob|default}", "set role {{role}|none}",
	},
}
