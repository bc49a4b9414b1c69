-- A stored search column is computed under an exclusive lock.
-- Source: https://github.com/lobu-ai/lobu/pull/769
-- Cause: access ?exclusive|rewrit
SET lock_timeout='2s';
ALTER TABLE parcels ADD words tsvector GENERATED ALWAYS AS (to_tsvector('english',address)) STORED;
