-- A wider index is built before the old one goes.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
CREATE INDEX CONCURRENTLY ON bookings(guest_id,id);
DROP INDEX CONCURRENTLY bookings_guest_idx;
