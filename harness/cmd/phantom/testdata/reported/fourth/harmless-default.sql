-- A column with a constant default is added.
-- Source: https://mcp.waymark.network/r/d5c14f60-d8e2-4ddf-a052-ad5e0f042e68
SET lock_timeout='2s';
ALTER TABLE parcels ADD fragile boolean NOT NULL DEFAULT false;
