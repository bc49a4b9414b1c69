-- Widening an integer rewrites a busy table.
-- Source: https://github.com/theopenco/llmgateway/pull/2732
-- Cause: access ?exclusive|rewrit
SET lock_timeout='2s';
ALTER TABLE parcels ALTER grams TYPE bigint;
