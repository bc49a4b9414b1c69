-- Each distribution, and what is computed from it.
\set aid random(1, 100000 * :scale)
\set all random(-9223372036854775807, -1)
\set exponential random_exponential(1, 1000, 2.5)
\set gaussian random_gaussian(-500, 500, 2.0)
\set zipfian random_zipfian(1, 1000000, 1.07)
\set steep random_zipfian(1, 10, 3)
\set one random(5, 5)
\set hashed hash(:aid)
\set fnv hash_fnv1a(:aid, 12345678901)
\set murmur hash_murmur2(:aid, -1)
\set permuted permute(:aid, 1000)
\set small permute(:one, 7, 99)
\set large permute(:aid, 1234567890123)
select :aid, :all, :exponential, :gaussian, :zipfian, :steep, :one, :hashed, :fnv, :murmur, :permuted, :small, :large;
select :client_id, :scale, :default_seed, :random_seed;
