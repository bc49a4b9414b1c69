-- Functions and forms of calls that need no tables.
select regexp_count('aaa', '^a', 2), regexp_instr('aba', '^a|b', 2), regexp_replace('aaa', '^a', 'x', 2), regexp_count('ab ab', '\mb', 2), regexp_count('ab', '', 9);
select regexp_match('one-two', '^(\w+?)-(\w+?)$'), regexp_match('xxy', '^(x*?)(.*)$'), regexp_replace('aéaé', 'a.*?é', '-');
select substring('hello' similar 'h#"%#"o' escape '#'), substring('hello' similar 'x#"%' escape '#'), substring('aab' similar 'a*#"a*b#"' escape '#');
select substring('a' similar '#"#"#"' escape '#');
select width_bucket(0::float8, -1e300, 1e300, 4), width_bucket(0.5::float8, 0, 1, 4), width_bucket(4, array[1, 4, 9]), width_bucket(0, array[1]);
select width_bucket(4, array[1, null]);
select 1000000000000000000000000000000000000000000::float8, 1.500000000000000000000000000000000000000000 = 1.5;
select concat(variadic array[1, null, 3]), concat_ws('-', variadic array['a', 'b']), format('%s %s', variadic array[1, 2]), format('x', variadic null::int[]);
select json_build_array(variadic array[1, 2]), jsonb_build_object(variadic array['k', 'v']), concat(variadic null::int[]), jsonb_extract_path('{"a": {"b": 1}}', variadic '{a,b}');
select concat(variadic 1);
select format('[%*s] [%-*s] [%1$*3$s]', 4, 'a', 3, 'b'), format('[%*s]', -3, 'a'), format('[%*s]', null, 'a');
select format('%0$s', 1);
select unistr('d\0061t\+000061 \u00e9\\'), unistr('\d83d\de00'), normalize(U&'e\0301') = U&'\00e9', U&'e\0301' is nfd normalized, length(normalize('é', nfd));
select unistr('\d83d');
select unistr('\x');
select min_scale(1.500), trim_scale(1.500), trim_scale(100.0), gcd(1.20, 0.9), lcm(1.2, -0.90), log10(1000), @ -3, |/ 16, ||/ 8;
select float4send(1.5), float8send('nan'), int2send(-2::int2), int4send(1), int8send(1), float8(3), text(1), date(timestamp '2024-02-03 04:05'), int4('7');
select substring(b'10110' from 2 for 3), position(b'11' in b'0110'), position(b'' in b''), overlay(b'0000' placing b'11' from 2);
select to_char(12, 'FM999.'), to_char(1e17::float8, '999999999999999999D9'), to_char(5, '"no "9x'), to_number('1 2-', '9 9S'), to_number('<5>', '9PR'), to_number('$1,234.5', 'L9,999.99');
select repeat('é', 40)::name, 'abc'::"char", '\101'::"char", 'é'::"char";
select * from string_to_table('a,b,,c', ',', '');
select ts_delete('a:1 b:2 c'::tsvector, 'b'), ts_delete('a b c'::tsvector, array['a', 'c']), array_to_tsvector(array['b', 'a', 'b']);
select ts_rank_cd(v, 'a & b'), ts_rank_cd(v, 'a | c:*'), ts_rank_cd(v, 'a <-> b', 4), ts_rank_cd(v, 'a & b', 39), ts_rank_cd(v, 'z') from (values ('a:1,5A b:2,9 cd:3'::tsvector)) t(v);
-- Paths are checked and written in one form.
select p::jsonpath from (values ('lax $.a[1 to last, 2].**{2}'), ('strict $ ? (@.a + 1 > -2 && !(exists(@.b)))'), ('(1 + 2) * 3'), ('1.5.type()'), ('$v."\u{41}"'), ('$ ? (@ like_regex "a" flag "mi")')) t(p);
select '$.'::jsonpath;
select '"\u0000"'::jsonpath;
select jsonb_path_query('[1]', 'strict $.a', silent => true);
select jsonb_path_exists('[1]', '$[*] ? (@ > $n)', vars => '{"n": 0}'), jsonb_set_lax('{"a": 1}', '{a}', null, null_value_treatment => 'delete_key');
-- Dates and times.
select 'tomorrow 8:00 EST'::timestamptz - 'today'::timestamptz, '10:30 today'::timestamp - 'yesterday'::timestamp, 'today UTC'::date - current_date;
select 'tomorrow never'::timestamp;
select '23:59:60.5'::time;
select '101112.5'::time, to_timestamp('infinity'::float8);
select timestamptz '2012-06-01 12:00 MSK', timestamptz '2010-06-01 12:00 MSK', timestamp '2010-01-01' at time zone 'VET';
select make_timestamptz(2024, 1, 1, 0, 0, 0, '+2'), make_timestamptz(2024, 1, 1, 0, 0, 0, '-03:30'), date_trunc('day', timestamptz '2024-03-31 12:00+00', 'Europe/Berlin');
select make_timestamptz(2024, 1, 1, 0, 0, 0, '2');
select to_timestamp('2024 1.256', 'YYYY SS.FF2'), to_date('2024100', 'IYYYIDDD'), to_date('2024 + MAR', 'YYYY MON'), to_date('1960 10 2', 'IYYY IW ID');
select to_date('20241', 'YYYYMMDD');
select to_date('2024 3 Jan', 'YYYY MM Mon');
select (a, b) overlaps (date '2024-01-05', interval '2 days') from (values (date '2024-01-01', date '2024-01-05'), ('2024-01-09', '2024-01-06'), (null, '2024-01-06'), ('2024-01-01', null)) t(a, b);
select interval 'P00010203T040506', interval 'P1-2T3S', interval 'P1.5e1D', interval(1) '1.26 s', interval '1:02.345' minute to second(2);
select interval '3000000000 months';
select interval '200000000 years';
-- Aggregates, windows and set-returning functions.
select bit_and(n), bit_or(n), bit_xor(n), regr_count(n, n), regr_sxx(n, n), regr_avgy(n, 1), regr_r2(n, n * 2) from (values (6), (3), (null)) t(n);
select percentile_cont(0.25) within group (order by n), percentile_disc(array[0, 0.5, null]) within group (order by n desc), mode() within group (order by n % 2) from (values (1), (2), (4), (null)) t(n);
select percentile_cont(0.5) within group (order by n * interval '1 hour') filter (where n > 1), mode() within group (order by n) filter (where false) from generate_series(1, 3) n;
select percentile_cont(2) within group (order by 1);
select n, sum(n) over (order by n rows between 1 preceding and 1 following exclude current row), count(*) over (order by n / 2 groups between 1 preceding and current row exclude group),
  min(n) over (order by n / 2 range between current row and unbounded following exclude ties), last_value(n) over (order by n rows 2 preceding exclude current row),
  nth_value(n, 2) over (order by n rows between unbounded preceding and unbounded following exclude current row) from generate_series(1, 5) n order by n using >;
select rank() over () from generate_series(1, 2) group by 1;
select generate_series(1, generate_series(1, 3)), generate_series(5, 6);
select n % 2, generate_series(1, count(*)), rank() over (order by n % 2) from generate_series(1, 3) n group by n % 2;
select case when false then generate_series(1, 2) end;
select coalesce(generate_series(1, 2), 0);
select a, b, sum(sum(a)) over w as total, grouping(a) + rank() over (order by a + b nulls last) from (values (1, 1), (1, 2), (2, 1)) t(a, b)
  group by rollup (a, b) window w as (order by a, b rows 1 preceding) order by row_number() over (order by a desc, b), total;
select nothing(distinct 1);
select * from (values (1)) a(i) join (values (1)) b(i) using (i) as a;
select json_object('{{a}, {b}}');
select json_object('{{a}}', '{{b}}');
select jsonb_path_query_array('["a b", "ab", "a\nb"]', '$[*] ? (@ like_regex "^a\\M.b")');
select abs(-1.1::real), float4send('1.00000005960464477539062500000000001'::real);
select string_agg(v, null order by v), string_agg(v, '\x00' order by v), count(*) filter (where v like '\x5f5f'), count(*) filter (where v like 'a!_' escape '!')
from (values ('\xc3a9'::bytea), ('a_'), (null), ('abc')) t(v);
select bit_and(v), bit_or(v), bit_xor(v) from (values (B'0110'), (B'0101'), (null)) t(v);
select bit_or(v) from (values (B'0110'), (B'01')) t(v);
select array[null::int[], null], array[v]::text[], array[v] from (values (null::int[]), ('{1}')) t(v) order by v;
select regexp_substr('a', '(', 1, 0);
select regexp_instr('a', '(', 1, 1, 2);
select regexp_replace('a', '(', '', 1, -1);
select setval(a, b) from (values (-4294967296, null::int)) v(a, b);
select '::1'::char(4)::inet;
select nextval(null::varchar(4));
select array_positions('{1}', '{}'::int[]);
