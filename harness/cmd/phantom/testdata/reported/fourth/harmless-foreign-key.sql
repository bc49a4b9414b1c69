-- A foreign key is added, then validated.
-- Source: https://jatinjainsaraf.com/courses/postgresql-in-depth/zero-downtime-schema-migrations
SET lock_timeout='2s';
ALTER TABLE invoices ADD CONSTRAINT payer FOREIGN KEY(customer_id) REFERENCES customers NOT VALID;
ALTER TABLE invoices VALIDATE CONSTRAINT payer;
