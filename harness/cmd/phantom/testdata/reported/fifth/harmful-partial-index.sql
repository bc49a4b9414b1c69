-- The code index is narrowed to rows that the lookup does not filter for.
-- Source: https://github.com/open-metadata/OpenMetadata/pull/27745
-- Cause: bookings_code_idx|seq.* scan
CREATE INDEX CONCURRENTLY bookings_open_idx ON bookings(code) WHERE status='open';
DROP INDEX CONCURRENTLY bookings_code_idx;
