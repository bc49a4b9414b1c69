-- Uniqueness becomes partial and the upsert cannot use it.
-- Source: https://github.com/jikig-ai/soleur/pull/3097
-- Cause: 42P10|no unique or exclusion|preferences_once
SET lock_timeout='2s';
CREATE UNIQUE INDEX CONCURRENTLY preferences_named ON preferences(customer_id,topic) WHERE topic IS NOT NULL;
ALTER TABLE preferences DROP CONSTRAINT preferences_once;
