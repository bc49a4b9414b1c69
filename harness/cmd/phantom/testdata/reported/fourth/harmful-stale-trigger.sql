-- A column is renamed under the trigger that writes it.
-- Source: https://github.com/iiasa/ixmp4/pull/247
-- Cause: 42703|edited_at|stamp_courier
SET lock_timeout='2s';
ALTER TABLE couriers RENAME edited_at TO modified_at;
