-- A validated check precedes NOT NULL.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
ALTER TABLE bookings ADD CONSTRAINT nn CHECK(nights IS NOT NULL) NOT VALID;
ALTER TABLE bookings VALIDATE CONSTRAINT nn;
ALTER TABLE bookings ALTER nights SET NOT NULL;
ALTER TABLE bookings DROP CONSTRAINT nn;
