-- Guests get an optional column.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
ALTER TABLE guests ADD locale text;
