package catalog

import (
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Decoder decodes some columns of a table's rows into vectors. It is safe for concurrent use.
type Decoder struct {
	keyFields, storedFields []field
	kinds                   []value.Kind // of the vectors
	skipsStrings            bool         // see AppendTrimmed
}

// A field is a stored column, and the vector to decode it into, -1 to skip it.
type field struct {
	kind         value.Kind
	vector       int
	missingValue value.Value // its value in rows that are older than the column
}

// Decoder returns a decoder for some columns. The first column goes to the first vector. If t.Index is set, the
// decoder reads the entries of that index instead of rows.
func (t *Table) Decoder(columns []int) *Decoder {
	d := &Decoder{kinds: make([]value.Kind, len(columns))}
	to := make([]int, len(t.Columns))
	for i := range to {
		to[i] = -1
	}
	for i, c := range columns {
		to[c], d.kinds[i] = i, t.Columns[c].Type.Kind
	}
	if t.Index != 0 {
		return t.entryDecoder(d, to)
	}
	for _, c := range t.Key {
		f := field{kind: t.Columns[c].Type.Kind, vector: to[c]}
		if !t.isDecodableFromKey(c) {
			f.vector = -1
		}
		d.keyFields = append(d.keyFields, f)
	}
	for c := range t.Columns {
		if t.isDecodableFromKey(c) {
			continue
		}
		f := field{kind: t.Columns[c].Type.Kind, vector: to[c]}
		if c < len(t.missingValues) {
			f.missingValue = t.missingValues[c]
		}
		d.storedFields = append(d.storedFields, f)
		d.skipsStrings = d.skipsStrings || (f.vector < 0 && f.kind.Bytes())
	}
	for len(d.keyFields) > 0 && d.keyFields[len(d.keyFields)-1].vector < 0 { // no column needs the end of the key
		d.keyFields = d.keyFields[:len(d.keyFields)-1]
	}
	return d
}

// Begin resets the vectors for n rows.
func (d *Decoder) Begin(into []*batch.Vector, n int) {
	for i, k := range d.kinds {
		into[i].Reset(k, n)
	}
}

// Decode decodes a row into index i of the vectors. Texts share memory with data and key. It returns a
// *LargeError if large values have yet to be read.
func (d *Decoder) Decode(key, data string, into []*batch.Vector, i int) error {
	if len(key) < prefixBytes {
		return row.ErrMalformed
	}
	rest := key[prefixBytes:]
	for _, f := range d.keyFields {
		var v value.Value
		var err error
		if v, rest, err = row.DecodeKey(rest, f.kind); err != nil {
			return err
		}
		if f.vector >= 0 {
			into[f.vector].Set(i, v)
		}
	}
	r, err := row.Read(data, len(d.storedFields))
	if err != nil {
		return err
	}
	for _, f := range d.storedFields {
		switch {
		case f.vector < 0:
			r.NextInto(nil, i, f.kind)
		case !r.Has():
			into[f.vector].Set(i, f.missingValue)
		default:
			r.NextInto(into[f.vector], i, f.kind)
		}
	}
	if err := r.End(); err != nil || len(r.Large()) == 0 {
		return err
	}
	return d.largeError(&r)
}

// Layout returns a hash of the stored format of the table's rows. Rows of tables with equal hashes have the same format.
func (t *Table) Layout() uint64 { return t.layout }

// computeLayout computes the hash that Layout returns.
func (t *Table) computeLayout() uint64 {
	h := xxhash.New()
	for _, c := range t.Columns {
		former := "-"
		if c.Former != nil {
			former = "=" + *c.Former
		}
		_, _ = fmt.Fprintf(h, "%d %s\x00", c.Type.Kind, former)
	}
	_, _ = fmt.Fprint(h, t.Key)
	return h.Sum64()
}
