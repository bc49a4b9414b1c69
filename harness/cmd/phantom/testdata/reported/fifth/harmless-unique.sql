-- A constraint adopts an index built online.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
CREATE UNIQUE INDEX CONCURRENTLY hotel_name ON hotels(name);
ALTER TABLE hotels ADD UNIQUE USING INDEX hotel_name;
