-- A check is validated separately.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
ALTER TABLE charges ADD CONSTRAINT positive CHECK(cents>0) NOT VALID;
ALTER TABLE charges VALIDATE CONSTRAINT positive;
