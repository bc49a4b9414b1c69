-- A unique key and a foreign key are built in one blocking transaction.
-- Source: https://github.com/graphile/migrate/issues/190
-- Cause: access ?exclusive|share ?row ?exclusive
SET lock_timeout='2s';
BEGIN;
ALTER TABLE scans ADD customer_id int;
ALTER TABLE parcels ADD UNIQUE(id,customer_id);
ALTER TABLE scans ADD FOREIGN KEY(parcel_id,customer_id) REFERENCES parcels(id,customer_id);
COMMIT;
