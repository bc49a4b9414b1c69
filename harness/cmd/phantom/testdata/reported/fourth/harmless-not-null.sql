-- A validated check precedes NOT NULL.
-- Source: https://jatinjainsaraf.com/courses/postgresql-in-depth/zero-downtime-schema-migrations
SET lock_timeout='2s';
ALTER TABLE scans ADD CONSTRAINT has_kind CHECK(kind IS NOT NULL) NOT VALID;
ALTER TABLE scans VALIDATE CONSTRAINT has_kind;
ALTER TABLE scans ALTER kind SET NOT NULL;
ALTER TABLE scans DROP CONSTRAINT has_kind;
