-- A wider index is built before the old one goes.
-- Source: https://github.com/dimagi/commcare-hq/pull/37919
SET lock_timeout='2s';
CREATE INDEX CONCURRENTLY ON scans(parcel_id,id);
DROP INDEX CONCURRENTLY scans_parcel_id_idx;
