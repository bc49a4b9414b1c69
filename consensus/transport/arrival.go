package transport

import (
	"crypto/tls"
	"io"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/internal/sockets"
)

// An Arrival says when a frame has reached its node. The zero Arrival is unknown.
type Arrival struct {
	// At is the latest possible instant, and Slack how much earlier it may have been: see account.Backlog.
	At    account.Instant
	Slack time.Duration
}

// Backlog returns how long the frame has waited at an instant.
func (a Arrival) Backlog(now account.Instant) account.Backlog {
	if a.At == 0 {
		return account.Backlog{}
	}
	return account.Backlog{Least: max(0, now-a.At), Slack: a.Slack}
}

// An ArrivalReceiver is a Receiver that wants to know when messages have arrived.
type ArrivalReceiver interface {
	// ReceiveAt replaces Receive if the transport knows that.
	ReceiveAt(from NodeID, m []Message, a Arrival)
}

// An arrivalReader notes when the data of a connection has arrived.
type arrivalReader struct {
	io.Reader
	socket sockets.Stamped

	stamp    int64 // of the socket's last read
	bytes    int   // of that read
	arrived  account.Instant
	previous account.Instant // when the read before it was noticed
	noticed  account.Instant
}

// newArrivalReader returns nil if the connection has no timestamps.
func newArrivalReader(conn io.Reader) *arrivalReader {
	inner := conn
	if secure, ok := conn.(*tls.Conn); ok {
		inner = secure.NetConn()
	}
	socket, ok := inner.(sockets.Stamped)
	if !ok {
		return nil
	}
	return &arrivalReader{Reader: conn, socket: socket, noticed: account.Now()}
}

// Read implements io.Reader.
func (r *arrivalReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	stamp, bytes := r.socket.LastRead()
	if stamp == r.stamp { // TLS had the data already
		return n, err
	}
	r.stamp, r.bytes, r.previous, r.noticed = stamp, bytes, r.noticed, account.Now()
	r.arrived = min(max(account.Instant(stamp), r.previous), r.noticed) // the clock may have been stepped
	return n, err
}

// recordOverhead bounds what TLS adds to a record.
const recordOverhead = 29

// arrivalOf returns the arrival of the frame that was read last. r may be nil.
func (r *arrivalReader) arrivalOf(f *frame) Arrival {
	switch {
	case r == nil || r.stamp == 0:
		return Arrival{}
	case r.bytes <= f.bytes+recordOverhead: // no other frame was in the read
		return Arrival{At: r.arrived}
	}
	return Arrival{r.arrived, r.arrived - r.previous}
}
