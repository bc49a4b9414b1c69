-- An index is built online.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
CREATE INDEX CONCURRENTLY ON bookings(hotel_id);
