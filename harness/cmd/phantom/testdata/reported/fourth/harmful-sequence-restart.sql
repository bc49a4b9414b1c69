-- A copied table gets a fresh sequence that collides with its rows.
-- Source: https://github.com/n8n-io/n8n/pull/10108
-- Cause: 23505|duplicate key|sequence
SET lock_timeout='2s';
BEGIN;
CREATE TABLE complaints2(id serial PRIMARY KEY,parcel_id int NOT NULL,body text);
INSERT INTO complaints2 SELECT * FROM complaints;
CREATE INDEX ON complaints2(parcel_id);
ANALYZE complaints2;
DROP TABLE complaints;
ALTER TABLE complaints2 RENAME TO complaints;
COMMIT;
