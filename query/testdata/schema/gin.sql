-- Indexes by gin, on a generated column and on expressions.
create table articles (id int primary key, title text, body text, tags text[], doc jsonb,
  words tsvector generated always as (setweight(to_tsvector('english', title), 'A') || to_tsvector('english', coalesce(body, ''))) stored);
create index by_words on articles using gin (words);
insert into articles values (1, 'Running dogs', 'Dogs run and cats sleep', '{a,b}', '{"a": 1}'), (2, 'Sleeping cats', null, '{b}', '{"a": 2}');
create index by_title on articles using gin (to_tsvector('simple', title)) where id > 0;
create index by_rest on articles using gin (tags, doc jsonb_path_ops) with (fastupdate = off);
update articles set body = 'A dog naps' where id = 2;
select id, words, ts_rank(words, q) from articles, websearch_to_tsquery('dog') q where words @@ q order by 3 desc;
select id from articles where id > 0 and to_tsvector('simple', title) = to_tsvector('simple', 'Running dogs') and tags = '{a,b}' and doc @> '{"a": 1}';
select indexdef from pg_indexes where indexname like 'by\_%' order by 1;
select amname from pg_class c join pg_am a on a.oid = relam where relname = 'by_words';
select generation_expression from information_schema.columns where table_name = 'articles' and column_name = 'words';
create index on articles using gin (title);
create index on articles using gin (tags jsonb_ops);
create unique index on articles using gin (doc);
create index on articles using gin (to_tsvector(title));
alter table articles rename title to name;
alter table articles drop doc;
drop index by_words;
select indexname from pg_indexes where tablename = 'articles' order by 1;
