-- An index is dropped before its successor is built, so lookups scan the table meanwhile.
-- Source: https://github.com/opencollective/opencollective/pull/6633
-- Cause: parcels_courier_id_idx|seq.*scan.*parcels
SET lock_timeout='2s';
DROP INDEX CONCURRENTLY parcels_courier_id_idx;
CREATE INDEX CONCURRENTLY parcels_live_courier ON parcels(courier_id) WHERE cancelled_at IS NULL;
