-- An index build stops writes to charges.
-- Source: https://github.com/margince/margince/pull/302
-- Cause: share ?lock|charges_memo_idx
CREATE INDEX charges_memo_idx ON charges(memo,cents);
