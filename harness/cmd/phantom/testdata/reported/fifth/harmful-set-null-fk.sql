-- Each deleted quote now scans all charges.
-- Source: https://github.com/lobu-ai/lobu/pull/769
-- Cause: charges_quote_fk|quote_id
ALTER TABLE charges ADD quote_id int;
ALTER TABLE charges ADD CONSTRAINT charges_quote_fk FOREIGN KEY(quote_id) REFERENCES quotes ON DELETE SET NULL NOT VALID;
