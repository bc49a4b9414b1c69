-- Publishing a keyless table stops its deletes.
-- Source: https://github.com/cowprotocol/services/pull/3461
-- Cause: 55000|replica identity
CREATE PUBLICATION warehouse FOR TABLE bookings,door_log;
