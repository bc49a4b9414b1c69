-- A new foreign key forbids deleting couriers.
-- Source: https://github.com/openSNP/snpr/pull/277
-- Cause: 23503|parcels_courier_fk
SET lock_timeout='2s';
ALTER TABLE parcels ADD CONSTRAINT parcels_courier_fk FOREIGN KEY(courier_id) REFERENCES couriers NOT VALID;
