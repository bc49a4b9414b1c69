-- Bookings get a flag with a constant default.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
ALTER TABLE bookings ADD breakfast boolean NOT NULL DEFAULT false;
