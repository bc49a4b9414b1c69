-- An upsert loses the unique key that it needs.
-- Source: https://github.com/alephdata/aleph/issues/3058
-- Cause: 42P10|rates_room_key
CREATE INDEX CONCURRENTLY rates_room_idx ON rates(room_id);
ALTER TABLE rates DROP CONSTRAINT rates_room_key;
