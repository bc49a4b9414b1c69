-- The escape character of patterns, and patterns that end with it.
create table t (s text, p text);
insert into t values ('50%', '50!%'), ('50%', '50!'), ('50', '50!'), ('a_c', 'a!_c'), ('abc', 'a!_c'), ('', '!'), (null, '%'), ('a\b', 'a\b');
select s, p, s like p escape '!' from t where p <> '50!';
select s like p escape '!' from t where s = '50';
select s like p escape '!' from t;
select '#' like '#' escape '#';
select 'x#' like 'x#' escape '#';
select 'x' like 'x#' escape '#', 'y#' like 'x#' escape '#', 'x#' like 'x##' escape '#', '' like '#' escape '#';
select 'x' not like 'x\', 'xy' not like 'z\';
select 'xy' not like 'x\';
select 'xy' ilike 'X\';
select '%' like '%' escape '%';
select 'a%' ilike 'AX%' escape 'X', 'ab' ilike 'AX%' escape 'X', 'xa' ilike 'XXa' escape 'X';
select 'a\c' like 'a\c' escape '', 'a%c' like 'a%c' escape '', 'a\c' like 'a#\c' escape '#', 'a\c' like 'a\\c';
select 'a' like 'a' escape 'ab';
-- Matches against several patterns.
select s from t where s like any (array['5%', 'ab_']) order by s;
select s from t where s not like all (array['5%', 'ab_']) order by s;
select 'Abc' ilike any (array['x%', 'a%']), 'Abc' like all (array['A%', '%c', null]), 'Abc' not like any (array['A%', 'b%']), 'Abc' like any ('{b%,A%}'), 'Abc' ~~ 'A%', 'Abc' !~~* 'a_c';
select 3 > any ('{4,2}'), 3 > all ('{4,2}'), 3 <> any (array[3, 4]), 2 <= all ('{2,3}'::int[]);
drop table t;
-- SIMILAR TO.
select 'abc' similar to 'abc', 'abc' similar to 'a', 'abc' similar to '%(b|d)%', 'abc' similar to '(b|c)%', 'a.c' similar to 'a.c', 'abc' similar to 'a.c', 'xyz' not similar to '[a-w]%', 'aaab' similar to 'a{3}_';
select 'a%' similar to 'a#%' escape '#', 'ab' similar to 'a#%' escape '#', 'a(b' similar to 'a\(b', 'a]' similar to 'a[]x]', 'a^' similar to 'a[$^]', 'b' similar to '[^a]', 'a' similar to null, '7' similar to '\d';
select to_char(-5, 'LS999'), to_char(5, 'LS999'), to_char(-5, ' S999'), to_char(-5.5, 'FM$S9.9'), to_char(-5, '9S99'), to_char(-555, '9S99');
select to_char(-5, '999SL'), to_char(-5, '999LS'), to_char(-5, 'L999S'), to_char(-5, '99S.9'), to_char(-0.5, '9S.9');
select regexp_replace('ab', 'a|ab|', 'X', 'g'), regexp_replace('abab', '^a|ab|', 'X', 'g'), regexp_replace('éabéa', '^é|(a|ab)|', '<\1>', 'g');
select regexp_replace(e'ab\nabab', '^(a|ab)|', 'X', 'gn'), regexp_replace('AbaB', '^b|a|ab|', 'X', 'gi'), regexp_substr('xab', '^x|a|ab', 2);
