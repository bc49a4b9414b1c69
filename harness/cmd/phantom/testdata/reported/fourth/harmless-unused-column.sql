-- An empty, unused column is dropped.
-- Source: https://jatinjainsaraf.com/courses/postgresql-in-depth/zero-downtime-schema-migrations
SET lock_timeout='2s';
ALTER TABLE customers DROP fax;
