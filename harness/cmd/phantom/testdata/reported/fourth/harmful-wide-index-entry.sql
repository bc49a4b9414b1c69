-- An index on free text rejects long messages.
-- Source: https://github.com/baserow/baserow/issues/2040
-- Cause: 54000|index row size|outbox_body_idx
SET lock_timeout='2s';
CREATE INDEX CONCURRENTLY outbox_body_idx ON outbox(body);
