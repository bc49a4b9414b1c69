-- A backfill fires a trigger that overwrites every modification time.
-- Source: https://github.com/bytebase/bytebase/pull/5638
-- Cause: updated_at|customers_touch
SET lock_timeout='2s';
ALTER TABLE customers ADD sort_name text;
SELECT format('UPDATE customers SET sort_name=lower(name) WHERE id BETWEEN %s AND %s',g,g+199) FROM generate_series(1,(SELECT max(id) FROM customers),200) g \gexec
