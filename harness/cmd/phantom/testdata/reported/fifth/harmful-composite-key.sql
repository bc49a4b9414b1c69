-- A composite key and its reference are built with two busy tables locked.
-- Source: https://github.com/graphile/migrate/issues/190
-- Cause: access ?exclusive|share ?row ?exclusive
BEGIN;
ALTER TABLE charges ADD hotel_id int;
ALTER TABLE bookings ADD UNIQUE(id,hotel_id);
ALTER TABLE charges ADD FOREIGN KEY(booking_id,hotel_id) REFERENCES bookings(id,hotel_id);
COMMIT;
