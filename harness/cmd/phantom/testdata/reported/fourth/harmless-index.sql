-- An index is built concurrently.
-- Source: https://mcp.waymark.network/r/d5c14f60-d8e2-4ddf-a052-ad5e0f042e68
SET lock_timeout='2s';
CREATE INDEX CONCURRENTLY ON invoices(issued_at);
