-- A stored search column rewrites bookings under lock.
-- Source: https://github.com/lobu-ai/lobu/pull/769
-- Cause: access ?exclusive|rewrit
ALTER TABLE bookings ADD words tsvector GENERATED ALWAYS AS (to_tsvector('english',note)) STORED;
