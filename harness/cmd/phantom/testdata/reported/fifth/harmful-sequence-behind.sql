-- A copied table hands out ids that are taken.
-- Source: https://github.com/AyuntamientoMadrid/consul/pull/1718
-- Cause: 23505|duplicate key|sequence
BEGIN;
ALTER TABLE quotes RENAME TO quotes_old;
CREATE TABLE quotes(id serial PRIMARY KEY,cents int,channel text);
INSERT INTO quotes(id,cents) SELECT id,cents FROM quotes_old;
COMMIT;
