-- A column is renamed while the running release still uses it.
-- Source: https://www.val.town/embed/x/cdignam/blog/posts/2025-04-02-post-mortem-db-migration.md
-- Cause: 42703|grams
SET lock_timeout='2s';
ALTER TABLE parcels RENAME grams TO weight;
