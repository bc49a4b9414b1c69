-- Hotels vanish behind a join to an unfilled settings table.
-- Source: https://github.com/Robert-Velhorst/015-Weggeefkastje.nl-automation/issues/90
-- Cause: hotel_settings|fewer rows|no rows
BEGIN;
ALTER TABLE hotels RENAME TO properties;
CREATE TABLE hotel_settings(id int PRIMARY KEY,checkout_hour int);
CREATE VIEW hotels AS SELECT id,p.name,s.checkout_hour FROM properties p JOIN hotel_settings s USING(id);
COMMIT;
