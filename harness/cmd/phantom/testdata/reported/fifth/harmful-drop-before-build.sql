-- A busy index is gone while its successor is built.
-- Source: https://github.com/opencollective/opencollective/pull/6633
-- Cause: charges_booking_idx|seq.* scan
DROP INDEX CONCURRENTLY charges_booking_idx;
CREATE INDEX CONCURRENTLY charges_folio_idx ON charges(booking_id) WHERE booking_id IS NOT NULL;
