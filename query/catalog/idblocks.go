package catalog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/txn"
)

// Ids of tables and groups are part of the keys of rows, so they are unique in the cluster. The first database
// counts up from 1. All others take blocks of ids from one counter, which begins where the first database
// ends: changes of tables in different databases conflict at that counter only once for each block.
const (
	idsPerBlock  = 64
	firstBlockID = 1 << 31
)

const (
	nextBlockKey     = clusterKeys + "ids"
	idBlockOwnerKeys = clusterKeys + "owner/" // maps the first ID of a block to the ID of its database
)

// Reserve reserves IDs for n more tables, which the transaction is about to create. It returns s if that has enough
// left, and otherwise a copy with new blocks of IDs.
func (s *Schema) Reserve(ctx context.Context, tx *txn.Tx, n int) (*Schema, error) {
	if s.defersEdits() || uint64(s.Next)+uint64(n) <= uint64(s.idLimit()) {
		return s, nil
	}
	if s.rootOrFirst().id == 0 {
		return nil, errNoIDs
	}
	blocks := (n + idsPerBlock - 1) / idsPerBlock
	start, err := allocateIDBlocks(ctx, tx, s.rootOrFirst().id, blocks)
	if err != nil {
		return nil, err
	}
	next := s.nextVersion()
	next.Version, next.Next, next.End = s.Version, start, start+uint32(blocks*idsPerBlock)
	return next, nil
}

// ReserveIDs takes n IDs and numbers from the counters of a database, for a transaction that stores its changes at its commit. It does not
// change the schema's version.
func (r *Root) ReserveIDs(ctx context.Context, tx *txn.Tx, n int) (ids catalogedit.IDs, err error) {
	s, err := r.lockCounters(ctx, tx)
	if err == nil {
		s, err = s.Reserve(ctx, tx, n)
	}
	if err != nil {
		return ids, err
	}
	ids = catalogedit.IDs{ID: s.Next, Number: s.Numbers + 1, IDsLeft: n, NumbersLeft: n}
	s.Next, s.Numbers = s.Next+uint32(n), s.Numbers+uint32(n)
	return ids, s.saveVersion(tx)
}

// lockCounters locks the schema, and returns one without objects that has the latest version and counters.
func (r *Root) lockCounters(ctx context.Context, tx *txn.Tx) (*Schema, error) {
	if err := r.Lock(ctx, tx); err != nil {
		return nil, err
	}
	return r.readCounters(ctx, tx)
}

// readCounters returns a schema without objects that has the version and the counters that a transaction sees.
func (r *Root) readCounters(ctx context.Context, tx *txn.Tx) (*Schema, error) {
	b, there, err := tx.Get(ctx, r.versionKey)
	if err != nil {
		return nil, err
	}
	return r.decodeVersion(b, there)
}

var errNoIDs = fmt.Errorf("catalog: the database has used up its %d table IDs: copy it into another one", uint32(firstBlockID))

// idLimit returns the end of the range of IDs that the database can currently allocate.
func (s *Schema) idLimit() uint32 {
	if s.rootOrFirst().id == 0 {
		return firstBlockID
	}
	return s.End
}

// allocateIDBlocks assigns adjacent blocks of IDs to a database, and returns their first ID. A new database, whose ID
// is still 0, gets this one as its ID.
func allocateIDBlocks(ctx context.Context, tx *txn.Tx, owner uint32, blocks int) (start uint32, err error) {
	if start, err = nextIDBlock(ctx, tx); err != nil {
		return 0, err
	}
	if uint64(start)+uint64((blocks+1)*idsPerBlock) > 1<<32 {
		return 0, errors.New("catalog: the cluster has used up its table IDs: restore its databases into a new one")
	}
	if owner == 0 {
		owner = start
	}
	for i := range blocks {
		at := start + uint32(i*idsPerBlock)
		if err := tx.Put(idBlockOwnerKey(at), binary.BigEndian.AppendUint32(nil, owner)); err != nil {
			return 0, err
		}
		if err := tx.Put(fmt.Sprintf("%s%08x", RootOf(owner).idBlocksPrefix(), at), nil); err != nil {
			return 0, err
		}
	}
	return start, tx.Put(nextBlockKey, binary.BigEndian.AppendUint32(nil, start+uint32(blocks*idsPerBlock)))
}

// nextIDBlock returns the first ID of the next free block, and locks the counter.
func nextIDBlock(ctx context.Context, tx *txn.Tx) (uint32, error) {
	b, there, err := tx.GetForUpdate(ctx, nextBlockKey)
	switch {
	case err != nil:
		return 0, err
	case !there:
		return firstBlockID, nil
	case len(b) != 4:
		return 0, fmt.Errorf("catalog: next block of ids %x, expected 4 bytes", b)
	}
	return binary.BigEndian.Uint32(b), nil
}

func idBlockOwnerKey(block uint32) string { return fmt.Sprintf("%s%08x", idBlockOwnerKeys, block) }

// Owner returns the root of the database that has a table or a group, by its ID. It returns nil if the database
// was dropped.
func Owner(ctx context.Context, tx *txn.Tx, id uint32) (*Root, error) {
	if id < firstBlockID {
		return First, nil
	}
	b, there, err := tx.Get(ctx, idBlockOwnerKey(id&^(idsPerBlock-1)))
	if err != nil || !there {
		return nil, err
	}
	if len(b) != 4 {
		return nil, fmt.Errorf("catalog: owner of table %d: %x, expected 4 bytes", id, b)
	}
	return RootOf(binary.BigEndian.Uint32(b)), nil
}

// Rows returns the key ranges of all rows and index entries of the database.
func (r *Root) Rows(ctx context.Context, tx *txn.Tx) ([]meta.Span, error) {
	if r.id == 0 {
		return []meta.Span{{Start: Prefix, End: BucketStart(firstBlockID, 0)}}, nil
	}
	blocks, err := r.idBlocks(ctx, tx)
	if err != nil {
		return nil, err
	}
	var list []meta.Span
	for _, start := range blocks {
		s := meta.Span{Start: BucketStart(start, 0), End: BucketStart(start+idsPerBlock, 0)}
		if n := len(list); n > 0 && list[n-1].End == s.Start {
			list[n-1].End = s.End
		} else {
			list = append(list, s)
		}
	}
	return list, nil
}

// idBlocks returns the first IDs of the database's blocks, in order.
func (r *Root) idBlocks(ctx context.Context, tx *txn.Tx) ([]uint32, error) {
	rows, err := tx.Scan(ctx, r.idBlocksPrefix(), r.idBlocksPrefix()+"\xff", 0)
	if err != nil {
		return nil, err
	}
	list := make([]uint32, len(rows))
	for i, row := range rows {
		id, err := strconv.ParseUint(row.Key[len(r.idBlocksPrefix()):], 16, 32)
		if err != nil {
			return nil, fmt.Errorf("catalog: block of ids at %q: %w", row.Key, err)
		}
		list[i] = uint32(id)
	}
	return list, nil
}
