-- A trigger fills a wider shadow column.
-- Source: https://claude-plugins.dev/skills/@frizzle-chan/mudd/postgres-migrations
SET lock_timeout='1s';
ALTER TABLE guests ADD points_big bigint;
CREATE FUNCTION copy_points() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.points_big:=NEW.points;
RETURN NEW;
END$$;
CREATE TRIGGER copy_points BEFORE INSERT OR UPDATE ON guests FOR EACH ROW EXECUTE FUNCTION copy_points();
