package transport

import (
	"net"
	"time"
)

// A timedWriter fails a write that makes no progress. It is for one goroutine at a time.
type timedWriter struct {
	conn     net.Conn
	timeout  time.Duration
	deadline time.Time // of conn
}

// write writes b. The timeout applies to each writeTarget bytes, so that large data may take longer as long as it progresses.
func (w *timedWriter) write(b []byte) error {
	for len(b) > 0 {
		// A deadline is up to an eighth late, so that most writes need not move the connection's timer.
		if least := time.Now().Add(w.timeout); w.deadline.Before(least) {
			w.deadline = least.Add(w.timeout / 8)
			if err := w.conn.SetWriteDeadline(w.deadline); err != nil {
				return err
			}
		}
		n, err := w.conn.Write(b[:min(len(b), writeTarget)])
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}
