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
