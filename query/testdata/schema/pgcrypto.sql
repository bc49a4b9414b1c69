-- The hashes and passwords of pgcrypto.
create extension if not exists pgcrypto;
select digest('abc', 'sha256'), digest('abc'::bytea, 'MD5'), hmac('abc', 'key', 'sha1'), length(gen_random_bytes(5));
select digest('abc', 'none');
select gen_random_bytes(0);
select crypt('secret', '$2a$04$abcdefghijklmnopqrstuu'), crypt('', '$2a$04$abcdefghijklmnopqrstuvREST'), crypt(repeat('ü', 50), '$2a$04$......................');
select crypt('a', h) = h, crypt('b', h) = h, left(h, 7), left(gen_salt('bf'), 7) from (select crypt('a', gen_salt('bf', 4)) as h) t;
select crypt('a', '$2a$04$short');
select gen_salt('bf', 3);
select gen_salt('none');
