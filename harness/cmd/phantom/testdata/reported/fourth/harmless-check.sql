-- A check is added, then validated.
-- Source: https://jatinjainsaraf.com/courses/postgresql-in-depth/zero-downtime-schema-migrations
SET lock_timeout='2s';
ALTER TABLE parcels ADD CONSTRAINT has_weight CHECK(grams>0) NOT VALID;
ALTER TABLE parcels VALIDATE CONSTRAINT has_weight;
