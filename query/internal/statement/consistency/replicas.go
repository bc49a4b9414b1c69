package consistency

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

const (
	// replicaPageRows is the number of rows that one step compares.
	replicaPageRows = 8 << 10
	// A commit below the timestamp may still be resolved between the readings of two replicas, and a shard may be moving. So a difference
	// or a silence counts only if it lasts for that many comparisons.
	comparisons, comparisonPause = 4, 250 * time.Millisecond
	digestPatience               = 10 * time.Second
)

const digestTopic runner.Topic[digestRequest, digest] = "consistency.digest"

type digestRequest struct {
	Shard      meta.ShardID
	Start, End []byte
	At         hlc.Timestamp
	WantsRows  bool
}

// A digest describes the rows of a replica at a timestamp.
type digest struct {
	Node    txn.NodeID
	Problem string `json:",omitempty"` // why it could not read them
	Sum     uint64
	Rows    []rowDigest `json:",omitempty"`
}

type rowDigest struct {
	Key []byte
	Sum uint64
}

// compareReplicas compares the page from a key on among all voters of its shard.
func (c *Checker) compareReplicas(ctx context.Context, tx *txn.Tx, from string, r *Result) error {
	parts := c.r.Node.Parts(meta.Span{Start: from})
	if len(parts) == 0 {
		r.Next.InTables = true
		return nil
	}
	// After this read the leaseholder accepts no further write at or below the timestamp.
	span := parts[0].Span
	rows, next, err := tx.ScanPage(ctx, span.Start, span.End, replicaPageRows)
	if err != nil {
		return err
	}
	if next != "" {
		span.End = next
	}
	r.Next, r.Bytes = Position{Key: []byte(span.End), InTables: span.End == ""}, int64(rowwriter.StoredBytes(rows))
	q := digestRequest{Shard: parts[0].Shard, Start: []byte(span.Start), End: []byte(span.End), At: tx.At()}
	var digests map[txn.NodeID]digest
	for try := 1; ; try++ {
		if now := c.r.Node.Parts(span); len(now) != 1 || now[0].Shard != q.Shard {
			r.Next = Position{Key: q.Start} // a split or a merge: the next step begins here again
			return nil
		}
		q.WantsRows = try == comparisons
		if digests, err = c.askReplicas(ctx, q); err != nil || agree(digests) {
			return err
		}
		if q.WantsRows {
			return c.describeDifference(ctx, tx, q.Shard, digests, r)
		}
		if err := runner.Sleep(ctx, comparisonPause); err != nil {
			return err
		}
	}
}

// askReplicas returns a digest for each voter of a shard.
func (c *Checker) askReplicas(ctx context.Context, q digestRequest) (map[txn.NodeID]digest, error) {
	view, _ := c.r.Node.View()
	sh, _ := view.Shard(q.Shard)
	digests := map[txn.NodeID]digest{}
	for _, m := range sh.Members {
		if !m.Learner {
			digests[m.Node] = digest{Node: m.Node, Problem: "it does not answer"}
		}
	}
	answers, _, err := digestTopic.Ask(ctx, c.r, slices.Sorted(maps.Keys(digests)), digestPatience, q)
	for _, a := range answers {
		digests[a.Node] = a
	}
	return digests, err
}

func agree(digests map[txn.NodeID]digest) bool {
	sums := map[uint64]bool{}
	for _, d := range digests {
		if sums[d.Sum] = true; d.Problem != "" {
			return false
		}
	}
	return len(sums) <= 1
}

// digestReplica answers for this node's replica, once that has applied what was committed before the request.
func (c *Checker) digestReplica(ctx context.Context, q digestRequest) (digest, error) {
	d := digest{Node: c.r.Node.ID()}
	if err := c.readReplica(ctx, q, &d); err != nil {
		return digest{Node: d.Node, Problem: err.Error()}, nil
	}
	return d, nil
}

func (c *Checker) readReplica(ctx context.Context, q digestRequest, d *digest) error {
	replica, err := c.r.Node.Replica(q.Shard)
	if err != nil {
		return err
	}
	if err := replica.ReadIndex(ctx); err != nil {
		return err
	}
	header, store := replica.Header(), replica.Store().(*mvcc.Store) //nolint:forcetypeassert // an engine has no others
	reader, err := store.Reader()
	if err != nil {
		return err
	}
	reader.IncludeAttachments(true)
	all := xxhash.New()
	var buffer []byte
	var length [binary.MaxVarintLen64]byte
	_, err = reader.Scan(string(q.Start), string(q.End), q.At, q.At, func(key string, v *mvcc.Version) bool {
		buffer = append(append(binary.AppendUvarint(buffer[:0], uint64(len(key))), key...), v.Value...)
		_, _ = all.Write(binary.AppendUvarint(length[:0], uint64(len(buffer)))) // neither can fail
		if _, _ = all.Write(buffer); q.WantsRows {
			d.Rows = append(d.Rows, rowDigest{[]byte(key), xxhash.Sum64(buffer)})
		}
		return true
	})
	d.Sum = all.Sum64()
	coversEnd := header.Span.End == "" || len(q.End) > 0 && string(q.End) <= header.Span.End
	if replica.Header().Generation != header.Generation || !header.Span.Contains(string(q.Start)) || !coversEnd || store.State().Threshold > q.At {
		err = errors.New("its replica has changed meanwhile")
	}
	return errors.Join(err, reader.Close())
}

// describeDifference adds a finding for each node that has not answered, or whose rows are not those of most replicas.
func (c *Checker) describeDifference(ctx context.Context, tx *txn.Tx, shard meta.ShardID, digests map[txn.NodeID]digest, r *Result) error {
	sums, answered := map[string]map[txn.NodeID]uint64{}, []txn.NodeID(nil) // a missing row has the sum 0
	for _, node := range slices.Sorted(maps.Keys(digests)) {
		if problem := digests[node].Problem; problem != "" {
			r.Findings = append(r.Findings, Finding{Object: fmt.Sprintf("node %d", node), Problem: "its replicas were not all compared", Example: problem})
			continue
		}
		answered = append(answered, node)
		for _, row := range digests[node].Rows {
			if sums[string(row.Key)] == nil {
				sums[string(row.Key)] = map[txn.NodeID]uint64{}
			}
			sums[string(row.Key)][node] = row.Sum
		}
	}
	var err error
	for _, key := range slices.Sorted(maps.Keys(sums)) {
		for _, node := range answered {
			differs := func(other txn.NodeID) bool { return sums[key][other] != sums[key][node] }
			if same := slices.DeleteFunc(slices.Clone(answered), differs); 2*len(same) <= len(answered) {
				r.add(fmt.Sprintf("shard %d on node %d", shard, node), "rows differ from those of the other replicas", func() (text string) {
					text, err = c.describeKey(ctx, tx, key)
					return text
				})
			}
		}
	}
	return err
}

// describeKey names the table of a key, and its columns.
func (c *Checker) describeKey(ctx context.Context, tx *txn.Tx, key string) (string, error) {
	all, err := databases(ctx, tx)
	for _, db := range all {
		s, err := c.schemaOf(ctx, tx, db)
		if err != nil {
			return "", err
		}
		if t, index, columns := s.Describe(key); t != nil {
			return strings.Join(strings.Fields(nameOf(db, t)+" "+index), " ") + " " + columns, nil
		}
	}
	return fmt.Sprintf("the key %q", key), err
}
