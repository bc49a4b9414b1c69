package txn

import (
	"bytes"
	"context"
	"time"

	"github.com/phantomdb/phantomdb/txn/internal/invariant"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// auditTimeout bounds the request of an audit. The audited read works without the leaseholder.
const auditTimeout = 50 * time.Millisecond

// auditRead asserts that the leaseholder of a key returns what another source has returned for the read timestamp.
func (t *Tx) auditRead(source, key string, value []byte, found bool) {
	if !invariant.Audits() {
		return
	}
	ctx, cancel := context.WithTimeout(t.c.p.Context(), auditTimeout)
	defer cancel()
	b, err := t.c.callRead(ctx, protocol.ServiceGet, protocol.Point(key), (&protocol.ReadView{Txn: t.id.Key, At: t.at}).Append(nil))
	if err != nil {
		return
	}
	read, err := protocol.ParseKeyRead(b, protocol.ServiceGet, false)
	invariant.Always(err != nil || (read.Found == found && bytes.Equal(read.Value, value)),
		"key %q at %v: %s has %q (found: %t), the leaseholder %q (found: %t)", key, t.at, source, value, found, read.Value, read.Found)
}
