-- A varchar limit is raised.
-- Source: https://github.com/JanssenProject/jans/pull/14688
SET lock_timeout='2s';
ALTER TABLE customers ALTER door_code TYPE varchar(32);
