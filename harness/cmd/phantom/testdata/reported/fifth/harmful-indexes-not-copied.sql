-- A rebuilt table lacks its lookup index.
-- Source: https://github.com/redcross/dcsops/issues/150
-- Cause: charges_booking_idx|seq.* scan
BEGIN;
ALTER TABLE charges RENAME TO charges_old;
CREATE TABLE charges(LIKE charges_old INCLUDING DEFAULTS,PRIMARY KEY(id));
INSERT INTO charges TABLE charges_old;
COMMIT;
ANALYZE charges;
