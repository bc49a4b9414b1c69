-- A function's new variable collides with a column.
-- Source: https://github.com/ansvisor/ansvisor/pull/743
-- Cause: 42702|ambiguous
CREATE OR REPLACE FUNCTION folio(b int) RETURNS bigint LANGUAGE plpgsql STABLE AS $$DECLARE cents bigint;
BEGIN SELECT sum(cents) INTO cents FROM charges WHERE booking_id=b;
RETURN cents;
END$$;
