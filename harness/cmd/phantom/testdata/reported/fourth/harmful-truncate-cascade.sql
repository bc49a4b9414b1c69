-- Clearing trial promotions also empties the invoices.
-- Source: https://linear.app/blog/linear-incident-on-jan-24th-2024
-- Cause: invoices
SET lock_timeout='2s';
TRUNCATE promos CASCADE;
