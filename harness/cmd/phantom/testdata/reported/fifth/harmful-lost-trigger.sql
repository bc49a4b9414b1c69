-- Replacing a function removes the trigger that fills a required column.
-- Source: https://github.com/Kinto/kinto/issues/559
-- Cause: 23502|review_stamp|stamped
DROP FUNCTION review_stamp() CASCADE;
CREATE FUNCTION review_stamp() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.stamped:=clock_timestamp();
RETURN NEW;
END$$;
