package exec

import (
	"errors"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
)

// prepareInputs evaluates the relations and Bloom filters that are sent with the fragment, and stores them in in. It
// returns false if they exceed the memory or the size limit: the fragment then runs on this node, and streams its
// inputs.
func (g *gatherIter) prepareInputs(r *run, in *Input) (fits bool, err error) {
	o := g.gatherOp
	in.received, in.divided, in.local = make([][]byte, len(o.inputs)), make([][][]byte, len(o.Divided)), nil
	if in.Local && !slices.ContainsFunc(o.Divided, func(by []plan.ID) bool { return by != nil }) {
		in.local = g.resetExchange()
	}
	for i, op := range o.inputs {
		if in.local != nil {
			var rows *columnStore
			if rows, err = g.materializeInput(op, i); err != nil {
				break
			}
			in.local.inputs = append(in.local.inputs, rows)
			continue
		}
		if i < len(o.Divided) && o.Divided[i] != nil {
			in.divided[i], err = o.partitionRows(r, op, i)
		} else {
			in.received[i], err = o.encodeRows(r, op, i)
		}
		if err != nil {
			break
		}
	}
	// After an error in the data the fragment runs here with its inputs, and so reads these only if it has a row for them.
	retries := err != nil && !in.isRetry && isDataError(err) && plan.CallsBelow(o.Gather)&plan.ChangesSession == 0
	if errors.Is(err, errTooLarge) || retries {
		in.isRetry = in.isRetry || retries
		kept := int64(0)
		if in.local != nil {
			for _, rows := range in.local.inputs {
				kept += rows.bytes
			}
		}
		for _, each := range append(in.divided, in.received) {
			for _, b := range each {
				kept += int64(len(b))
			}
		}
		in.received, in.divided, in.local, err = make([][]byte, len(o.inputs)), nil, nil, r.reserve(-kept)
	} else {
		fits = err == nil
	}
	for _, n := range o.Sieves {
		in.received = append(in.received, r.bloomFilters[n])
	}
	return fits, err
}

// exchangeBytes bounds the rows kept for a fragment that reads no table. Such a fragment can run on
// this node just as well.
func (m *Memory) exchangeBytes() int64 {
	if m == nil {
		return math.MaxInt64
	}
	return m.limit / 4
}

// An exchangeBuffer partitions rows by the bucket that they are sent to.
type exchangeBuffer struct {
	bucketColumns []int // the columns that determine the bucket
	rows          batch.Batch
	bucketRows    [][]int32 // the indexes of each bucket's rows
	encoded       [][]byte  // the encoded rows of each bucket
	bytes         int64
	textBytes     int // of rows
	maxBytes      int // the length of the longest of encoded
	key           []byte
}

// partitionRows runs op, the fragment's i-th input, and returns its encoded rows by the bucket that receives them.
// It returns errTooLarge if they exceed the limits.
func (o *gatherOp) partitionRows(r *run, op operator, i int) ([][]byte, error) {
	columns := o.Sent[i].Outputs()
	from, err := o.layouts[i].indexes(columns)
	if err != nil {
		return nil, err
	}
	d := exchangeBuffer{bucketRows: make([][]int32, o.Group.Buckets), encoded: make([][]byte, o.Group.Buckets)}
	for _, id := range o.Divided[i] {
		d.bucketColumns = append(d.bucketColumns, slices.Index(columns, id))
	}
	for _, at := range from {
		d.rows.Columns = append(d.rows.Columns, &batch.Vector{Kind: o.layouts[i].kinds[at]})
	}
	for next := selectColumns(op(r), from); ; {
		b, err := next()
		if err != nil {
			return nil, err
		}
		if b != nil {
			if d.add(b); d.rows.Rows < batch.Size*len(d.encoded) && d.textBytes < maxSpareBytes { // about one batch for each bucket
				continue
			}
		}
		had := d.bytes
		d.encode()
		err = r.reserve(d.bytes - had)
		if err != nil || d.maxBytes > maxSentBytes || len(o.tables) == 0 && d.bytes > r.input.Memory.exchangeBytes() {
			if err != nil {
				d.bytes = had
			}
			return nil, errors.Join(errTooLarge, r.reserve(-d.bytes))
		}
		if b == nil {
			return d.encoded, nil
		}
	}
}

// add copies the selected rows of b into the buffer, and assigns each to a bucket, as a table that is sharded by
// bucketColumns does.
func (d *exchangeBuffer) add(b *batch.Batch) {
	for n, i := range b.SelectedRows() {
		d.key = d.key[:0]
		for _, at := range d.bucketColumns {
			d.key = row.AppendKey(d.key, b.Columns[at].Value(int(i)))
		}
		to := catalog.BucketOf(d.key, len(d.bucketRows))
		d.bucketRows[to] = append(d.bucketRows[to], int32(d.rows.Rows+n))
	}
	for j, v := range d.rows.Columns {
		v.Append(b.Columns[j], b.SelectedRows())
	}
	d.rows.Rows += b.Len()
	d.textBytes += textBytes(b.Columns, b.SelectedRows())
}

// encode encodes the collected rows by bucket, and empties the buffer of rows.
func (d *exchangeBuffer) encode() {
	d.bytes, d.rows.Some = 0, true
	for to, list := range d.bucketRows {
		for d.rows.Pick = range slices.Chunk(list, batch.Size) {
			d.encoded[to] = batch.Append(d.encoded[to], &d.rows)
		}
		d.bytes += int64(len(d.encoded[to]))
		d.maxBytes = max(d.maxBytes, len(d.encoded[to]))
		d.bucketRows[to] = list[:0]
	}
	for _, v := range d.rows.Columns {
		v.Truncate(0)
	}
	d.rows.Rows, d.textBytes = 0, 0
}

// indexes returns the indexes of some columns, or an error if one is missing.
func (l *layout) indexes(ids []plan.ID) ([]int, error) {
	list := make([]int, len(ids))
	for i, id := range ids {
		var err error
		if list[i], err = l.find(id); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// receivedFor returns the encoded inputs of the fragment in one bucket, or with -1 those of all
// buckets.
func (in *Input) receivedFor(bucket int) [][]byte {
	if in.divided == nil {
		return in.received
	}
	list := slices.Clone(in.received)
	for i, each := range in.divided {
		switch {
		case each == nil:
		case bucket < 0:
			list[i] = slices.Concat(each...)
		default:
			list[i] = each[bucket]
		}
	}
	return list
}
