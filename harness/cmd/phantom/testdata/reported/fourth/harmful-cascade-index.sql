-- An index that only a cascading delete needs is dropped.
-- Source: https://github.com/vectorize-io/hindsight/pull/3304
-- Cause: scans_route_id|scan.* scans
SET lock_timeout='2s';
DROP INDEX CONCURRENTLY scans_route_id_idx;
