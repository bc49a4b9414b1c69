-- Updates fail between dropping a column and dropping its trigger.
-- Source: https://github.com/xataio/pgroll/issues/906
-- Cause: 42703|has no field
ALTER TABLE rooms DROP ready;
DROP FUNCTION room_ready() CASCADE;
