-- A reference is validated separately.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
ALTER TABLE bookings ADD CONSTRAINT hotel_fk FOREIGN KEY(hotel_id) REFERENCES hotels NOT VALID;
ALTER TABLE bookings VALIDATE CONSTRAINT hotel_fk;
