-- A forced policy hides rooms from sessions with no tenant.
-- Source: https://github.com/mindset-ai/memex-ai/pull/164
-- Cause: row.level|policy|fewer rows|no rows
CREATE POLICY own_hotel ON rooms USING(hotel_id::text=current_setting('chain.hotel',true));
ALTER TABLE rooms ENABLE ROW LEVEL SECURITY,FORCE ROW LEVEL SECURITY;
