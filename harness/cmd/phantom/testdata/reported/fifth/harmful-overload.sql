-- An optional argument makes existing calls ambiguous.
-- Source: https://github.com/ooples/AiDotNet/pull/1215
-- Cause: 42725|not unique
CREATE OR REPLACE FUNCTION folio(b int,tip int DEFAULT 0) RETURNS bigint LANGUAGE sql STABLE AS 'SELECT sum(cents)+tip FROM charges WHERE booking_id=b';
