-- A volatile default applies to new rows only.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
ALTER TABLE charges ADD token uuid;
ALTER TABLE charges ALTER token SET DEFAULT gen_random_uuid();
