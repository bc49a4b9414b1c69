-- Text search, and indexes by gin.
select to_tsvector('The quick brown foxes are jumping over the lazy dogs, quickly!'), to_tsvector('simple', 'The Foxes'), to_tsvector('pg_catalog.english'::regconfig, 'généralités');
select to_tsvector('<p class="a">Mail me@example.org &amp; see https://www.example.com:80/a/b?c=1 or /usr/local/x.txt</p><script>var hidden</script> shown');
select to_tsvector('state-of-the-art foo-bar2 v1.2.3 -1.5e3 +7 3.14 -1.2.3 a_b it''s 2024-01-02 ../up ~/home abc123 <!-- no --> x<y');
select 'a:1A,3 b:2 ''c d'' a:3B,20000 e\ f'::tsvector, ''::tsvector, strip('a:1 b:2'), length('a b'::tsvector), tsvector_to_array('b a:1');
select 'a:1 b:2'::tsvector || 'b:1A c:2 d', setweight('a:1 b:2 c', 'B'), setweight('a:1 b:2', 'a', '{b}');
select v from (values ('b'::tsvector), ('a b'), ('a:1'), ('a:2'), ('a:1A'), ('aaa'), ('a')) t (v) order by v;
select 'a:0'::tsvector;
select 'a:x'::tsvector;
select '''a'::tsvector;
select 'a & (b | !c) <-> d:*AB <2> (e <-> f) | !(g & h) & !!i'::tsquery, ''::tsquery, numnode('a & !b');
select 'a b'::tsquery;
select 'a &'::tsquery;
select '(a'::tsquery;
select 'a <99999> b'::tsquery;
select to_tsquery('Cats & !dogs:* | the'), to_tsquery('cat <-> the <-> (a | rats)'), to_tsquery('''fat the cats'':A & well-known'), to_tsquery('the');
select plainto_tsquery('The Fat & Rats:C'), phraseto_tsquery('the cats of the rats'), plainto_tsquery('simple', 'The Rats');
select websearch_to_tsquery(q) from (values ('fat cats or -"sad rats" dog'), ('or cat or'), ('"open quote'), ('a:b (cat) & -'), (''), ('--cat OR dog-food'), ('cat or -the')) t (q);
select 'a'::tsquery && 'b | c', 'a'::tsquery || 'b', !! 'a'::tsquery, 'a'::tsquery <-> 'b', tsquery_phrase('a', 'b', 3), ''::tsquery && 'a';
select to_tsvector('nowhere', 'a');
select q, 'a:1 b:2A c:3 ab:5'::tsvector @@ q, q @@ 'a b c'::tsvector, ts_rank('a:1,7 b:2A c:3 ab:5', q), ts_rank('a b c', q) from (values ('a'::tsquery), ('a & d'), ('a | d'), ('!d'),
  ('b:A'), ('b:B'), ('a:*'), ('a <-> b'), ('b <-> a'), ('a <2> c'), ('a <-> !c'), ('!a <-> b'), ('(a | b) <-> c'), ('a <-> (b & c)'), ('c <2> a:*'), ('a & b & c'), ('')) t (q);
select n, ts_rank('a:1,2B b:3 c:9', 'a | b', n), ts_rank('{0.5,0.5,1,1}', 'a:1,2B b:3', 'a & b', n) from unnest('{0,1,2,8,16,32,35}'::int[]) n;
select ts_rank('{1,1}', 'a'::tsvector, 'a');
select 'fat cats' @@ 'cat', 'fat cats'::text @@ to_tsquery('rat');
-- Headlines.
create table tales (id int primary key, body text);
insert into tales values (1, 'The <i>old</i> ship sailed at 12.5 knots &amp; the well-known crew of 40 watched http://example.com/sea for storms. A storm came, and ships that sail in a storm need a steady crew, a dry hold and a lot of luck to see the harbour again.'), (2, ''), (3, 'nothing of note');
select id, q, o, ts_headline(body, to_tsquery(q), o) from tales, unnest(array['ship', 'storm & crew', 'ship <-> sail | sai:*', 'known & !luck', 'harbour & old', 'whale']) q,
  unnest(array['', 'MaxWords=6, MinWords=3', 'MaxFragments=2 MaxWords=5 MinWords=1 FragmentDelimiter=" | "', 'HighlightAll=true,StartSel=''[, StopSel = ]']) o order by 1, 2, 3;
select ts_headline('simple', 'The ships', 'the'::tsquery), ts_headline('The ships', ''::tsquery);
select ts_headline('a', 'a'::tsquery, 'MaxWords=2');
select ts_headline('a', 'a'::tsquery, 'Colour=red');
select ts_headline('a', 'a'::tsquery, 'StartSel');
create index on tales (ts_headline(body, 'a'::tsquery));
-- JSON documents.
select to_tsvector(d::json), to_tsvector('simple', d::jsonb), json_to_tsvector(d::json, '"all"'), jsonb_to_tsvector('english', d::jsonb, '["key", "Numeric"]'),
  ts_headline(d::json, 'ship'::tsquery), ts_headline('english', d::jsonb, 'ship'::tsquery, 'StartSel=<')
from (values ('{"title": "The ships", "at": "the", "n" : [1e2, true, null, {"k": "a \"ship\" sails"}]}'), ('"ship"'), ('[]')) v(d);
select jsonb_to_tsvector('{}', '["words"]');
select jsonb_to_tsvector('{}', '[1]');
select jsonb_to_tsvector('{}', '{}');
-- Order and parts of queries and vectors.
select a, b, a < b, a >= b, a @> b, a <@ b from unnest(array['a', 'b', 'zz', 'b & a', 'a | b', 'a <2> b', 'a <-> b', '!a', '!!b', 'a & ccc']) x, unnest(array['c', 'a & b', 'a <-> b']) y,
  lateral (select x::tsquery a, y::tsquery b) q order by x, y;
select querytree('a & !b'), querytree('a | !b'), querytree(''), querytree('(a <2> b) & (!c | d)'), 'a:1dc'::tsvector, ts_filter('a:1A,2 b:3B c', '{a,d}');
select ts_filter('a:1', '{x}');
-- Equality of queries ignores weights and prefix marks.
select q = 'a', q <> 'a', q in ('a', 'z'), q is distinct from 'a', nullif(q, 'a'), case q when 'a' then 1 end, q = any (array['a'::tsquery]),
  q < any (array['b & c'::tsquery]), q in (select 'a:B'::tsquery), q <> all (select 'a:B'::tsquery)
from (values (1, 'a:*'::tsquery), (2, 'a:A'), (3, 'b'), (4, 'a & b'), (5, null)) v(i, q) order by i;
select q from (values ('a:*'::tsquery), ('b')) v(q) join (values ('a:A'::tsquery)) w(q) using (q);
