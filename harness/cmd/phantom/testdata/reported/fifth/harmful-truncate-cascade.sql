-- Clearing the import log also empties the rates.
-- Source: https://github.com/Limetric/pgferry/pull/233
-- Cause: rates
TRUNCATE imports CASCADE;
