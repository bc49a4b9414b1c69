package catalog

import "slices"

// EntriesOf returns an index as a table whose rows are the index entries. Its key is the columns of the index, and it also has
// the columns of the table's primary key.
//
// Its Group and Shard say where the entries are. If that is not the bucket of their row, those of a hashed unique index are in the bucket of
// their own columns, unless one is null.
func (t *Table) EntriesOf(x *Index) *Table {
	if x.Computes() {
		t = t.Computed()
		x = t.IndexByID(x.ID)
	}
	c := *t
	c.storedColumns = 0
	c.Name, c.Index, c.Owned, c.Indexes, c.missingValues = x.Name, x.ID, t.Key, nil, nil
	if c.Key = x.Columns; !x.Unique {
		c.Key = slices.Concat(x.Columns, t.Key)
	}
	switch t.placementOf(x) {
	case byColumns:
		c.Shard = x.Columns
	case ordered:
		c.Group, c.Shard = Group{ID: t.Group.ID, Method: Range, Buckets: 1, FirstBucket: OrderedBucket}, nil
	}
	return &c
}

// HasExactValue reports whether a table of index entries has a column exactly as it was written. An index can
// have 1.0 as 1.
func (t *Table) HasExactValue(column int) bool {
	return t.Index == 0 || slices.Contains(t.Owned, column) || t.isDecodableFromKey(column)
}

// entryDecoder adds the fields of a table of index entries to d, and returns d. The indexed table's primary key comes
// from the value of an entry, the other columns from its key. to has each column's vector, -1 to skip it.
func (t *Table) entryDecoder(d *Decoder, to []int) *Decoder {
	for _, c := range t.Key {
		f := field{kind: t.Columns[c].Type.Kind, vector: to[c]}
		if slices.Contains(t.Owned, c) {
			f.vector = -1
		}
		d.keyFields = append(d.keyFields, f)
	}
	for _, c := range t.Owned {
		d.storedFields = append(d.storedFields, field{kind: t.Columns[c].Type.Kind, vector: to[c]})
	}
	return d
}
