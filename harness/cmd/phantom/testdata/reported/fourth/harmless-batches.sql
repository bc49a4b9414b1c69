-- A new column is filled in small batches.
-- Source: https://mcp.waymark.network/r/d5c14f60-d8e2-4ddf-a052-ad5e0f042e68
SET lock_timeout='2s';
ALTER TABLE invoices ADD tax int;
SELECT format('UPDATE invoices SET tax=cents/5 WHERE id BETWEEN %s AND %s',g,g+199) FROM generate_series(1,(SELECT max(id) FROM invoices),200) g \gexec
