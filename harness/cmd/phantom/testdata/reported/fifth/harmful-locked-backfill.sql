-- A backfill keeps the lock of the added column.
-- Source: https://malamsyah.com/meditation/lesson-learned-from-db-outage
-- Cause: access ?exclusive
BEGIN;
ALTER TABLE bookings ADD long_stay boolean;
UPDATE bookings SET long_stay=nights>4;
COMMIT;
