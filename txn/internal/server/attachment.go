package server

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/shortcut"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Reading an attachment after its owner must not cost a second round trip. A node with a replica reads it there, without a lease or a
// timestamp: see mvcc.Store.Attachment. To any other node the leaseholder sends it with the owner.

const (
	// maxSentAttachmentBytes bounds an attachment that is sent although its reader may not need it.
	maxSentAttachmentBytes = 256 << 10
	// freshAttachmentAge is how long a follower is assumed to lack a new attachment. An ID begins with its Unix time in nanoseconds.
	freshAttachmentAge = time.Second
	// generationBytes is half of the memory for received attachments. It has room for those of any reply.
	generationBytes = protocol.MaxScanBytes + maxSentAttachmentBytes
)

// An attachmentSender collects the attachments for one reply.
type attachmentSender struct {
	ctx     context.Context //nolint:containedctx // of the request that gets the reply
	s       *Leaseholder
	to      consensus.NodeID
	encoded []byte
}

// add adds the attachments of a row that the receiver is unlikely to have.
func (a *attachmentSender) add(owner string, value []byte) {
	if a.to == a.s.r.Node().ID() {
		return
	}
	mvcc.EachReference(value, func(id [16]byte, length int) {
		if length > maxSentAttachmentBytes || len(a.encoded) >= protocol.MaxScanBytes {
			return
		}
		route, _ := a.s.r.Node().Locate(owner)
		hasReplica := slices.ContainsFunc(route.Members, func(m meta.Member) bool { return m.Node == a.to && !m.Learner })
		age := time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(id[:]))))
		if !shortcut.LocalAttachments.Take(!hasReplica || age.Abs() < freshAttachmentAge) {
			return
		}
		key := mvcc.AttachmentKey(owner, id, 0)
		if data, found, err := a.s.store.AttachmentFor(a.ctx, key); found && err == nil { // otherwise the receiver asks for it
			a.encoded = protocol.AppendAttachment(a.encoded, key, data)
		}
	})
}

// prependTo returns a reply with the attachments.
func (a *attachmentSender) prependTo(reply []byte) []byte {
	if a.encoded == nil {
		return reply
	}
	sometimes("attachments are sent with their rows")
	return append(a.encoded, reply...)
}

// receivedAttachments has the latest attachments that came with replies. They are immutable, so all transactions share them.
type receivedAttachments struct {
	mu         sync.Mutex
	young, old map[string][]byte // guarded by mu
	youngBytes int               // guarded by mu
}

func (c *receivedAttachments) add(key string, value []byte) {
	value = slices.Clone(value) // or it would keep the whole reply
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.young == nil || c.youngBytes > shortcut.LocalAttachments.LimitBytes(generationBytes) {
		c.old, c.young, c.youngBytes = c.young, map[string][]byte{}, 0
	}
	c.young[key] = value
	c.youngBytes += len(key) + len(value)
}

// get returns a shared value, or nil.
func (c *receivedAttachments) get(key string) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if value := c.young[key]; value != nil {
		return value
	}
	return c.old[key]
}

// ReceiveAttachments keeps the attachments of a reply for LocalAttachment, and returns the reply without them.
func (p *Participant) ReceiveAttachments(reply []byte, service string) []byte {
	return protocol.CutAttachments(reply, service, p.attachments.add)
}

// LocalAttachment returns a copy of an attachment if this node has it. It leaves errors to the leaseholder.
func (p *Participant) LocalAttachment(ctx context.Context, key string) (value []byte, found bool) {
	if value := p.attachments.get(key); value != nil {
		return slices.Clone(value), true
	}
	n := p.node.Load()
	route, _ := n.Locate(key)
	r, err := n.Replica(route.Shard)
	if err != nil {
		return nil, false
	}
	if store, ok := r.Store().(*mvcc.Store); ok {
		value, found, err = store.AttachmentFor(ctx, key)
	}
	return value, found && err == nil
}

// Attachment returns a copy of an attachment of one of the rows, which may be beyond their span. It returns false if another shard has it.
func (r *Rows) Attachment(key string) (value []byte, found bool, err error) {
	if v := r.unresolved.versionAt(key); v.Exists() {
		return slices.Clone(v.Value), true, nil
	}
	return r.store.AttachmentFor(r.Context(), key)
}

// ScanWithAttachments is Scan that also visits attachments.
func (r *Rows) ScanWithAttachments(start, end string, visit func(key string, value []byte) bool) error {
	if err := r.openReader(); err != nil {
		return err
	}
	r.r.IncludeAttachments(true)
	defer r.r.IncludeAttachments(false)
	return r.Scan(start, end, visit)
}
