-- A new column makes a name in a join ambiguous.
-- Source: https://github.com/gip-inclusion/les-emplois/pull/1878
-- Cause: 42702|ambiguous
SET lock_timeout='2s';
ALTER TABLE couriers ADD city text;
