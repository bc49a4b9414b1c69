-- A redefined function reads every scan to find one.
-- Source: https://github.com/xataio/pgroll/pull/366
-- Cause: last_scan
SET lock_timeout='2s';
CREATE OR REPLACE FUNCTION last_scan(p int) RETURNS text STABLE LANGUAGE sql AS $$WITH history AS (SELECT id,parcel_id,kind FROM scans) SELECT kind FROM history WHERE id=(SELECT max(id) FROM history WHERE parcel_id=p)$$;
