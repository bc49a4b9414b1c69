package consistency

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

func canHaveLargeValues(t *catalog.Table) bool {
	return t.Group.Buckets > 0 && slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return c.Type.Kind.Layout() == value.LayoutTexts })
}

// cutAttachments divides a page, in place, into its rows and the keys of its attachments.
func cutAttachments(page []txn.Row) (rows []txn.Row, attachments []string) {
	rows = page[:0]
	for _, r := range page {
		if mvcc.IsAttachment(r.Key) {
			attachments = append(attachments, r.Key)
		} else {
			rows = append(rows, r)
		}
	}
	return rows, attachments
}

// checkLargeValues looks up the large values of rows, and the rows of attachments. It returns the rows whose values are whole.
func (c *tableCheck) checkLargeValues(ctx context.Context, rows []txn.Row, attachments []string) (whole []txn.Row, err error) {
	unclaimed := make(map[string]bool, len(attachments))
	for _, key := range attachments {
		unclaimed[key] = true
	}
	for _, r := range rows {
		problem, err := c.checkReferences(ctx, r, unclaimed)
		switch {
		case err != nil:
			return nil, err
		case problem != "":
			c.result.add("table "+c.name, problem, c.describe(r.Key))
		default:
			whole = append(whole, r)
		}
	}
	for _, key := range attachments {
		if !unclaimed[key] {
			continue
		}
		owner := mvcc.OwnerOf(key) // it can be on an earlier page
		stored, found, err := c.tx.Get(ctx, owner)
		if err != nil {
			return nil, err
		}
		references, _ := rowwriter.References(c.table, owner, stored) // the page of a malformed row reports it
		if !found || !slices.Contains(pieceKeys(owner, references), key) {
			c.result.add("table "+c.name, "large values belong to no row", c.describe(owner))
		}
	}
	return whole, nil
}

// checkReferences returns what is wrong with the large values of a row, or "". It removes their pieces from unclaimed.
func (c *tableCheck) checkReferences(ctx context.Context, r txn.Row, unclaimed map[string]bool) (problem string, err error) {
	references, err := rowwriter.References(c.table, r.Key, r.Value)
	if len(references) == 0 {
		return "", err
	}
	var elsewhere []string
	for _, key := range pieceKeys(r.Key, references) {
		if !unclaimed[key] {
			elsewhere = append(elsewhere, key)
		}
		delete(unclaimed, key)
	}
	exists, err := c.tx.Exist(ctx, elsewhere) // a read would also find a deleted attachment, until that is collected
	if err != nil {
		return "", err
	}
	if slices.Contains(exists, false) {
		return "rows lack a large value", nil
	}
	for _, l := range references {
		if catalog.Pieces(&l) > 1 { // a step has no memory for up to a gigabyte
			continue
		}
		if _, err := rowwriter.ReadLarge(ctx, c.tx, r.Key, l); sqlstate.Of(err) == sqlstate.DataCorrupted {
			return "rows have a large value with a wrong checksum", nil
		} else if err != nil {
			return "", err
		}
	}
	return "", nil
}

// pieceKeys returns the keys of all pieces of a row's large values, in order.
func pieceKeys(rowKey string, references rowwriter.LargeValues) (keys []string) {
	for _, l := range references {
		for i := range catalog.Pieces(&l) {
			keys = append(keys, catalog.PieceKey(rowKey, &l, i))
		}
	}
	slices.Sort(keys)
	return keys
}
