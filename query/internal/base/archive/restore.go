package archive

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A Catalog restores the definitions of tables. Its methods receive the rows of a backup's catalog in key
// order.
type Catalog interface {
	// Span returns the span of the catalog.
	Span() meta.Span
	// Rows returns the spans with the rows of a database, in order. They are after the catalog.
	Rows(ctx context.Context, tx *txn.Tx, database string) ([]meta.Span, error)
	// Dropped returns the spans of dropped tables, indexes and databases, and of unfinished bulk loads, whose rows may still be stored.
	Dropped(ctx context.Context, tx *txn.Tx) ([]meta.Span, error)
	// Change runs fn in a transaction that changes tables.
	// Reserve, Publish and Abandon are called on the catalog that fn gets.
	Change(ctx context.Context, fn func(tx *txn.Tx, c Catalog) error) error
	// Sweep removes the rows of dropped tables that a restore of all databases may have to replace.
	Sweep(ctx context.Context)
	// Reserve checks that the restored objects do not conflict with existing ones, reserves their IDs, and returns
	// where to write their rows.
	Reserve(ctx context.Context, tx *txn.Tx, rows []txn.Row, q *Prepare) (Plan, error)
	// Publish makes the tables visible after their rows were written.
	Publish(ctx context.Context, tx *txn.Tx, rows []txn.Row, q *Prepare, p Plan) error
	// Abandon schedules the removal of the rows that were written by a plan.
	Abandon(ctx context.Context, tx *txn.Tx, rows []txn.Row, p Plan) error
}

// A Plan maps keys of a backup to keys of the cluster. Its parts are sorted by span. Rows outside of all parts
// are omitted.
type Plan struct {
	Parts []Part
	// Note is private data of the Catalog.
	Note json.RawMessage `json:",omitempty"`
}

// A Part replaces the first Strip bytes of the keys in a span by Prefix.
type Part struct {
	Span
	Strip  int    `json:",omitempty"`
	Prefix []byte `json:",omitempty"`
}

// end returns the end of the keys that the part can map. Its span may reach a few bytes into the next table, where a shard can begin too,
// and the order of such a key would not survive.
func (p *Part) end() string {
	end := string(p.End)
	if p.Strip == 0 {
		return end
	}
	if own := prefixEnd(string(p.Start[:p.Strip])); end == "" || own != "" && own < end {
		return own
	}
	return end
}

// mapKey returns the new key of a row, "" if the row is omitted.
func (p *Plan) mapKey(key []byte) string {
	i := sort.Search(len(p.Parts), func(i int) bool { return bytes.Compare(p.Parts[i].Start, key) > 0 }) - 1
	if i < 0 {
		return ""
	}
	at := &p.Parts[i]
	if len(at.End) > 0 && bytes.Compare(key, at.End) >= 0 || !bytes.HasPrefix(key, at.Start[:at.Strip]) {
		return ""
	}
	return string(at.Prefix) + string(key[at.Strip:])
}

// A Relocated is a range of restored rows, with the digest of the rows with their new keys.
type Relocated struct {
	Span
	Digest []byte
}

// Relocate returns the ranges to which the rows of a block were restored. raw is the decompressed block.
func (p *Plan) Relocate(span Span, raw []byte) (list []Relocated, err error) {
	for i := range p.Parts {
		part := &p.Parts[i]
		from := span.metaSpan()
		from.Start = max(from.Start, string(part.Start))
		if end := part.end(); from.End == "" || end != "" && end < from.End {
			from.End = end
		}
		if from.End != "" && from.Start >= from.End {
			continue
		}
		only := Plan{Parts: []Part{*part}}
		rows := packer{maxBytes: maxBlockBytes}
		err := Each(raw, func(key, value []byte) error {
			if to := only.mapKey(key); to != "" {
				rows.add(to, value)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		to := Relocated{Span: Span{Start: []byte(only.mapKey([]byte(from.Start))), End: []byte(from.End)}}
		if part.Strip > 0 && from.End == part.end() {
			to.End = []byte(prefixEnd(string(part.Prefix)))
		} else if part.Strip > 0 {
			to.End = []byte(only.mapKey([]byte(from.End)))
		}
		if rows.b.Rows > 0 {
			sum := sha256.Sum256(rows.raw)
			to.Digest = sum[:]
		}
		list = append(list, to)
	}
	return list, nil
}

// ProgressKeys is the prefix of the keys with the progress of restores: a row for each restore, and one for each
// written range.
const ProgressKeys = "\x01restore/"

func progressKey(id string) string { return ProgressKeys + id }

// donePrefix returns the key prefix of the records of written ranges, for all attempts of a restore.
func donePrefix(id string) string { return ProgressKeys + id + "/" }

// attemptDonePrefix returns the key prefix of the records of the ranges that one attempt of a restore has written.
func attemptDonePrefix(id string, attempt uint64) string {
	return fmt.Sprintf("%s%016x/", donePrefix(id), attempt)
}

// A progress is the stored state of a restore.
type progress struct {
	// Attempt is a random number. Late commands of an earlier restore with the same ID have another one, and are
	// rejected.
	Attempt  uint64
	Plan     Plan
	Finished bool `json:",omitempty"` // makes CommandFinish idempotent
}

// loadProgress returns the state of a restore, nil if there is none.
func loadProgress(ctx context.Context, tx *txn.Tx, id string) (*progress, error) {
	b, there, err := tx.Get(ctx, progressKey(id))
	if err != nil || !there {
		return nil, err
	}
	p := new(progress)
	if err := json.Unmarshal(b, p); err != nil {
		return nil, fmt.Errorf("backup: progress of restore %s: %w", id, err)
	}
	return p, nil
}

// IsRestoring reports whether a restore has begun, and was neither finished nor abandoned.
func IsRestoring(ctx context.Context, tx *txn.Tx) (bool, error) {
	for from := ProgressKeys; ; {
		rows, err := tx.Scan(ctx, from, prefixEnd(ProgressKeys), 1)
		if len(rows) == 0 || err != nil {
			return false, err
		}
		id, _, isRange := strings.Cut(rows[0].Key[len(ProgressKeys):], "/")
		if isRange {
			from = prefixEnd(donePrefix(id))
			continue
		}
		if p, err := loadProgress(ctx, tx, id); err != nil || !p.Finished {
			return err == nil, err
		}
		from = rows[0].Key + "\x00"
	}
}

// save writes the progress of the restore id to tx, as JSON. It does not commit.
func (p *progress) save(tx *txn.Tx, id string) error {
	b, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return tx.Put(progressKey(id), b)
}

// check returns an error for an unsupported version, or an ID that could be the prefix of another one's keys.
func (q *Prepare) check() error {
	if err := checkVersion(q.Version); err != nil {
		return err
	}
	if q.ID == "" || len(q.ID) > 128 || bytes.ContainsAny([]byte(q.ID), "/\x00\xff") {
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "restore %q: expected a name of 1 to 128 bytes without a slash", q.ID)
	}
	return nil
}

// catalogRows decompresses the rows of a backup's catalog. It omits the state of restores.
func (s *Server) catalogRows(packed []byte) (rows []txn.Row, err error) {
	z, err := coders()
	if err != nil {
		return nil, err
	}
	raw, err := z.unpack.DecodeAll(packed, nil) // the concatenated blocks
	if err != nil {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "catalog: %w: %w", ErrDamaged, err)
	}
	span := s.Catalog.Span()
	err = Each(raw, func(key, value []byte) error {
		if span.Contains(string(key)) && !bytes.HasPrefix(key, []byte(ProgressKeys)) {
			rows = append(rows, txn.Row{Key: string(key), Value: value})
		}
		return nil
	})
	return rows, err
}

// prepare starts a restore, or returns the state of one that was interrupted. It creates the shards for the rows. packed
// has the compressed rows of the backup's catalog. It refuses a backup of a later format than the cluster's. Before a
// restore of the whole cluster it removes the rows of dropped tables.
func (s *Server) prepare(ctx context.Context, q *Prepare, packed []byte) (*Prepared, error) {
	rows, err := s.catalogRows(packed)
	if err = errors.Join(q.check(), err); err != nil {
		return nil, err
	}
	if err := s.Cover(ctx, s.Catalog.Span()); err != nil {
		return nil, err
	}
	if view, _ := s.Node.View(); view.Format < q.Format {
		return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "the backup has format %d, but the cluster has format %d: raise the cluster's format first", q.Format, view.Format)
	}
	all := q.Table == "" && q.Database == ""
	if all {
		s.Catalog.Sweep(ctx)
	}
	var p *progress
	err = s.Catalog.Change(ctx, func(tx *txn.Tx, c Catalog) (err error) {
		if p, err = loadProgress(ctx, tx, q.ID); err != nil {
			return err
		} else if p != nil && !p.Finished && q.attempt != 0 && p.Attempt != q.attempt {
			return errOtherCopy(q)
		} else if p != nil && !p.Finished {
			return nil
		}
		p = &progress{Attempt: cmp.Or(q.attempt, rand.Uint64())}
		if p.Plan, err = c.Reserve(ctx, tx, rows, q); err != nil {
			return err
		}
		slices.SortFunc(p.Plan.Parts, func(a, b Part) int { return bytes.Compare(a.Start, b.Start) })
		return p.save(tx, q.ID)
	})
	if all && err == nil { // another node may be clearing the span of a dropped table, whose number a table gets back
		err = s.Client.AwaitClears(ctx)
	}
	if err != nil {
		return nil, err
	}
	a := &Prepared{Attempt: p.Attempt, Plan: p.Plan}
	for _, span := range q.Spans {
		if err := s.splitShards(ctx, &p.Plan, span); err != nil {
			return nil, err
		}
	}
	err = s.Client.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		keys := attemptDonePrefix(q.ID, p.Attempt)
		done, err := tx.Scan(ctx, keys, prefixEnd(keys), 0)
		a.Done = nil
		for _, r := range done {
			a.Done = append(a.Done, []byte(r.Key[len(keys):]))
		}
		return err
	})
	return a, err
}

// splitShards creates shards for the rows of one shard of the backup, so that many nodes write concurrently.
func (s *Server) splitShards(ctx context.Context, p *Plan, shard Span) error {
	list, err := p.Relocate(shard, nil)
	if err != nil {
		return err
	}
	for _, to := range list {
		if err := s.Cover(ctx, to.metaSpan()); err != nil {
			return err
		}
	}
	start := p.mapKey(shard.Start)
	if start == "" {
		return nil
	}
	if _, err := s.Node.SplitUnpinned(ctx, start); err != nil {
		return fmt.Errorf("backup: split shard at key %x: %w", start, err)
	}
	return nil
}

// prefixEnd returns the first key after all keys with a prefix, "" if there is none.
func prefixEnd(prefix string) string {
	b := []byte(prefix)
	for len(b) > 0 {
		if b[len(b)-1]++; b[len(b)-1] != 0 {
			return string(b)
		}
		b = b[:len(b)-1]
	}
	return ""
}

// Rows are written in transactions of up to this many rows and bytes, so that most blocks take one. A shard commits at most
// 32,768 rows and 7 MiB by one command, which costs one sync of the disk.
const (
	writeRows  = 25_000
	writeBytes = 3 << 19
)

// write writes the rows of a block under the keys that the restore's plan gives them, and records the ranges in q.Done as
// written. It fails for a damaged block, or if the restore has ended. Repeating it has no further effect.
func (s *Server) write(ctx context.Context, q *Write, block []byte) error {
	raw, err := Unpack(block, q.Digest)
	if err != nil {
		return sqlstate.New(sqlstate.DataCorrupted, "range at %q: %w", q.Start, err)
	}
	var p *progress
	// Strict: another node may have begun the restore a moment ago.
	err = s.Client.Run(ctx, txn.TxOptions{Level: txn.Strict, Set: true, ReadOnly: true}, func(tx *txn.Tx) (err error) {
		p, err = activeRestore(ctx, tx, q)
		return err
	})
	if err != nil {
		return err
	}
	var some []txn.Row
	size := 0
	flush := func() error {
		rows := some
		some, size = nil, 0
		if len(rows) == 0 {
			return nil
		}
		slices.SortFunc(rows, func(a, b txn.Row) int { return strings.Compare(a.Key, b.Key) }) // new keys can have another order
		return s.putRows(ctx, q, rows)
	}
	err = Each(raw, func(key, value []byte) error {
		to := p.Plan.mapKey(key)
		if to == "" {
			return nil
		}
		if len(some) >= writeRows || size+len(to)+len(value) > writeBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		some, size = append(some, txn.Row{Key: to, Value: value}), size+len(to)+len(value)
		return nil
	})
	if err == nil {
		err = flush()
	}
	if err != nil {
		return err
	}
	for _, start := range q.Done {
		some = append(some, txn.Row{Key: attemptDonePrefix(q.ID, q.Attempt) + string(start)})
	}
	return flush()
}

// activeRestore returns the state of the restore to which a write belongs, or an error if it has ended.
func activeRestore(ctx context.Context, tx *txn.Tx, q *Write) (*progress, error) {
	p, err := loadProgress(ctx, tx, q.ID)
	if err == nil && (p == nil || p.Finished || p.Attempt != q.Attempt) {
		err = sqlstate.New(sqlstate.NotInPrerequisiteState, "restore %s is not running: it was finished, cancelled or restarted", q.ID)
	}
	return p, err
}

// putRows writes rows in ascending order of key: packed, or one by one if an earlier attempt may have written some.
func (s *Server) putRows(ctx context.Context, q *Write, rows []txn.Row) error {
	for n := -1; n != 0 && len(rows) > 0; rows = rows[n:] {
		err := s.runWhileActive(ctx, q, func(tx *txn.Tx) (err error) {
			n, err = tx.Fill(rows)
			return err
		})
		var aborted *txn.AbortedError
		if errors.As(err, &aborted) && aborted.Reason == txn.Occupied {
			n = 0
		} else if err != nil {
			return err
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return s.runWhileActive(ctx, q, func(tx *txn.Tx) error {
		for _, r := range rows {
			if err := tx.Put(r.Key, r.Value); err != nil {
				return err
			}
		}
		return nil
	})
}

// runWhileActive runs a transaction unless the restore has ended, and repeats it until its outcome is known.
// The transaction conflicts with the end of the restore, so that a delayed block cannot overwrite later changes of
// clients.
func (s *Server) runWhileActive(ctx context.Context, q *Write, fn func(tx *txn.Tx) error) error {
	for {
		err := s.Client.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true}, func(tx *txn.Tx) error {
			if _, err := activeRestore(ctx, tx, q); err != nil {
				return err
			}
			return fn(tx)
		})
		var unknown *txn.UnknownError
		if !errors.As(err, &unknown) || ctx.Err() != nil {
			return err
		}
	}
}

// finish makes the restored tables visible, marks the restore as finished, and deletes its records of written ranges.
// Repeating it has no further effect. It fails for an unknown restore. It cancels a restore whose foreign keys do not hold.
func (s *Server) finish(ctx context.Context, q *Prepare, packed []byte) error {
	rows, err := s.catalogRows(packed)
	if err = errors.Join(q.check(), err); err != nil {
		return err
	}
	err = s.Catalog.Change(ctx, func(tx *txn.Tx, c Catalog) error {
		p, err := loadProgress(ctx, tx, q.ID)
		switch {
		case err != nil:
			return err
		case p == nil:
			return sqlstate.New(sqlstate.NotInPrerequisiteState, "restore %s is not running", q.ID)
		case q.attempt != 0 && p.Attempt != q.attempt:
			return errOtherCopy(q)
		case p.Finished:
			return nil
		}
		if err := c.Publish(ctx, tx, rows, q, p.Plan); err != nil {
			return err
		}
		return (&progress{Attempt: q.attempt, Finished: true}).save(tx, q.ID)
	})
	if code := sqlstate.Of(err); code == sqlstate.ForeignKeyViolation || code == sqlstate.DatatypeMismatch {
		return cmp.Or(s.cancel(ctx, q, packed), err)
	}
	if err != nil {
		return err
	}
	return s.deleteDoneRecords(ctx, q.ID)
}

// cancel ends a restore, and starts the removal of what it has written. It leaves the tables of a finished restore, and
// accepts an unknown one.
func (s *Server) cancel(ctx context.Context, q *Prepare, packed []byte) error {
	rows, err := s.catalogRows(packed)
	if err = errors.Join(q.check(), err); err != nil {
		return err
	}
	err = s.Catalog.Change(ctx, func(tx *txn.Tx, c Catalog) error {
		p, err := loadProgress(ctx, tx, q.ID)
		if err != nil || p == nil || p.Finished || (q.attempt != 0 && p.Attempt != q.attempt) {
			return err
		}
		return errors.Join(c.Abandon(ctx, tx, rows, p.Plan), tx.Delete(progressKey(q.ID)))
	})
	if err != nil {
		return err
	}
	return s.deleteDoneRecords(ctx, q.ID)
}

// deleteDoneRecords deletes the records of written ranges.
func (s *Server) deleteDoneRecords(ctx context.Context, id string) error {
	for more := true; more; {
		err := s.Client.Run(ctx, txn.TxOptions{Level: txn.Snapshot, Set: true}, func(tx *txn.Tx) error {
			rows, err := tx.Scan(ctx, donePrefix(id), prefixEnd(donePrefix(id)), writeRows)
			for _, r := range rows {
				err = errors.Join(err, tx.Delete(r.Key))
			}
			more = len(rows) == writeRows
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
