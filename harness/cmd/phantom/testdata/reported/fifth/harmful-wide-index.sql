-- Long drafts do not fit in a new index.
-- Source: https://github.com/XTM-Hub/xtm-hub/issues/3407
-- Cause: 54000|index row size|drafts_body_idx
CREATE INDEX CONCURRENTLY drafts_body_idx ON drafts(guest_id,body);
