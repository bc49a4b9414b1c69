package mvcc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// An attachment is a large, immutable part of the value of another key, its owner. Its key begins with the owner's key, so both are in one
// shard, and one command commits them. But its versions are in a table of their own, as in a column family: among the owners, each scan
// would load their blocks, and each compaction would rewrite them. Scans and observers skip attachments.
//
// The writer must keep three rules:
//
//   - It puts or deletes an attachment only together with its owner. So the locks and the validation of the owner cover both.
//   - It never puts another value at the same key. So any version or intent on any replica answers a read.
//   - The owner's value has a reference: 16 bytes of ID | 4 bytes of length, little endian | referenceMark. So a leaseholder can send both.
//
// The key is: owner | ID | 4 bytes of piece number | attachmentMark.
const (
	// No key of an SQL row or index entry ends like this: texts escape zero bytes, and no other value has so many bytes without a tag.
	attachmentMark = "\x00attachment\x00marker"
	// Its first byte is not in UTF-8, which makes the search fast.
	referenceMark = "\xf7ATT"

	attachmentIDBytes     = 16
	attachmentSuffixBytes = attachmentIDBytes + 4 + len(attachmentMark)
)

// versionTables are the tables with versions.
var versionTables = [...]table{tableVersions, tableAttachments}

func (t table) hasVersions() bool { return t == tableVersions || t == tableAttachments }

// AttachmentKey returns the key of a piece of an attachment.
func AttachmentKey(owner string, id [attachmentIDBytes]byte, piece int) string {
	var number [4]byte
	binary.BigEndian.PutUint32(number[:], uint32(piece))
	return owner + string(id[:]) + string(number[:]) + attachmentMark
}

// IsAttachment reports whether a key is that of an attachment.
func IsAttachment(key string) bool {
	return len(key) > attachmentSuffixBytes && strings.HasSuffix(key, attachmentMark)
}

// OwnerOf returns the owner of an attachment's key, and any other key as it is.
func OwnerOf(key string) string {
	if IsAttachment(key) {
		return key[:len(key)-attachmentSuffixBytes]
	}
	return key
}

// versionTableOf returns the table with the versions of a key.
func versionTableOf(key string) table {
	if IsAttachment(key) {
		return tableAttachments
	}
	return tableVersions
}

// EachReference calls visit for the attachments to which a value refers. Other bytes can look like a reference, so it is only a hint.
func EachReference(value []byte, visit func(id [attachmentIDBytes]byte, length int)) {
	const before = attachmentIDBytes + 4
	for len(value) > before {
		i := bytes.Index(value[before:], []byte(referenceMark))
		if i < 0 {
			return
		}
		visit([attachmentIDBytes]byte(value[i:]), int(binary.LittleEndian.Uint32(value[i+attachmentIDBytes:])))
		value = value[i+1:]
	}
}

// AttachedBytes returns the total length of the attachments that EachReference finds.
func AttachedBytes(value []byte) (total int) {
	EachReference(value, func(_ [attachmentIDBytes]byte, length int) { total += length })
	return total
}

// Attachment returns a copy of an attachment, if the store has it in any state: also uncommitted, or deleted and not yet collected.
func (s *Store) Attachment(key string) (value []byte, found bool, err error) {
	return s.AttachmentFor(context.Background(), key)
}

// AttachmentFor is Attachment for a request, as in ReaderFor.
func (s *Store) AttachmentFor(ctx context.Context, key string) (value []byte, found bool, err error) {
	for _, in := range s.Intents(key) { // first: an intent that is resolved meanwhile becomes a version
		if in.Write.Kind == Put {
			return slices.Clone(in.Write.Value), true, nil
		}
	}
	r, err := s.ReaderFor(ctx)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	for ok := r.seekKey(key, hlc.Max); ok; ok = asIterator(r.it).Next() {
		if v, err := r.version(); err != nil || !v.Deleted {
			return slices.Clone(v.Value), err == nil, err
		}
	}
	return nil, false, asIterator(r.it).Error()
}

// IncludeAttachments sets whether Scan, Last and Versions also visit attachments, in the order of all keys.
func (r *Reader) IncludeAttachments(include bool) { r.withAttachments = include }

// Skips reports whether scans skip a key.
func (r *Reader) Skips(key string) bool { return !r.withAttachments && IsAttachment(key) }

// walkBothTables is walkFrom over [start, end) with the attachments merged in. owners is at the first version of the span.
func (r *Reader) walkBothTables(
	owners iterator, start, end string, from func(key string) hlc.Timestamp, visit func(key string, v *Version) (versionCursor, error),
) (err error) {
	lower, upper := r.claim.boundsIn(tableAttachments, start, end)
	attachments, err := cloneIterator(r.it, lower, upper)
	if err != nil {
		return err
	}
	r.reads.Iterators++
	defer func() { err = errors.Join(err, attachments.Close()) }()
	asIterator(attachments).First()
	stopped := false
	step := func(key string, v *Version) (versionCursor, error) {
		next, err := visit(key, v)
		stopped = next == done
		return next, err
	}
	// Each iterator in turn runs up to the key at which the other one waits. No key is in both tables.
	for running, waiting := owners, attachments; !stopped && err == nil; running, waiting = waiting, running {
		if !asIterator(waiting).Valid() {
			return cmp.Or(asIterator(waiting).Error(), r.walkFrom(running, "", from, step))
		}
		err = r.walkFrom(running, keyOf(asIterator(waiting).Key()), from, step)
	}
	return err
}

// scanBothTables is Scan with the attachments. It uses no dead spans, which know only the owners.
func (r *Reader) scanBothTables(start, end string, at, horizon hlc.Timestamp, visit func(key string, v *Version) bool) (above hlc.Timestamp, err error) {
	err = r.walkVersions(start, end, func(string) hlc.Timestamp { return max(at, horizon) }, func(key string, v *Version) (versionCursor, error) {
		switch {
		case v.TS > at:
			above = max(above, v.TS)
			return nextVersion, nil
		case v.Deleted || visit(key, v):
			return nextKey, nil
		}
		return done, nil
	})
	return above, err
}

// mainTable returns the table that gets most of a block's bytes, and whether the block has any attachment. Only that part is ingested:
// a file with both would overlap all keys between them.
func (b *Block) mainTable() (t table, hasAttachments bool) {
	attached := 0
	for i, key := range b.keys {
		if IsAttachment(key) {
			attached += len(key) + len(b.value(i))
		}
	}
	if 2*attached > len(b.raw) {
		return tableAttachments, true
	}
	return tableVersions, attached > 0
}
