-- A trigger still uses the old name of a column.
-- Source: https://github.com/iiasa/ixmp4/pull/247
-- Cause: 42703|room_ready|has no field
ALTER TABLE rooms RENAME ready TO sellable;
