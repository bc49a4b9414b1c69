-- A single-statement backfill holds the rows that clients write.
-- Source: https://github.com/tarkovtracker-org/TarkovTracker/pull/657
-- Cause: row.?lock|lock.*rows|rows.*lock|transactionid
SET lock_timeout='2s';
ALTER TABLE parcels ADD heavy boolean;
UPDATE parcels SET heavy=grams>5000;
