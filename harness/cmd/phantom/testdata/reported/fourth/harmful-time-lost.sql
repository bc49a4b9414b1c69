-- A conversion discards the time of day.
-- Source: https://github.com/bcgov/entity/issues/183
-- Cause: issued_at
SET lock_timeout='2s';
SELECT format('UPDATE invoices SET issued_at=issued_at::date WHERE id BETWEEN %s AND %s',g,g+199) FROM generate_series(1,(SELECT max(id) FROM invoices),200) g \gexec
