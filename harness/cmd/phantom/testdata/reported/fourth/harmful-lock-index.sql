-- A plain index build stops writes.
-- Source: https://github.com/mattiaslinnap/django-partial-index/issues/9
-- Cause: share ?lock|\bSHARE\b|parcels_address_idx
SET lock_timeout='2s';
CREATE INDEX parcels_address_idx ON parcels(address);
