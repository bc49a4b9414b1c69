-- A published table loses its replica identity when its index is replaced.
-- Source: https://github.com/Schema-Smith/SchemaSmith/issues/407
-- Cause: 55000|replica identity
SET lock_timeout='2s';
CREATE UNIQUE INDEX CONCURRENTLY positions_courier_uq ON positions(courier_id);
DROP INDEX CONCURRENTLY positions_courier;
