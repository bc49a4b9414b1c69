-- A column is widened by dropping and adding it, losing its values.
-- Source: https://github.com/typeorm/typeorm/issues/3357
-- Cause: door_code
SET lock_timeout='2s';
BEGIN;
ALTER TABLE customers DROP door_code;
ALTER TABLE customers ADD door_code varchar(32);
COMMIT;
