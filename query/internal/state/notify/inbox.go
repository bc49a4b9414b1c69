package notify

import (
	"slices"
	"sync"
)

// An inbox holds the channels of a session, and the notifications that its client has yet to receive.
type inbox struct {
	mu       sync.Mutex
	channels []string // in the order of LISTEN
	list     []Notification
	bytes    int
	arrived  func() // nil: the client cannot receive any
	end      func() // ends the session; may be nil
	database string // the session's database
}

// receive adds the notifications of a transaction to channels that the session listens to. If the session
// does not read them and the inbox is full, it closes the session.
func (b *inbox) receive(sent *storedNotifications) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.arrived == nil || b.database != sent.Database {
		return
	}
	before := len(b.list)
	for _, n := range sent.List {
		if slices.Contains(b.channels, n.Channel) {
			b.list = append(b.list, Notification{sent.Backend, n.Channel, n.Payload})
			b.bytes += len(n.Channel) + len(n.Payload) + 64
		}
	}
	if b.bytes > maxInboxBytes && b.end != nil {
		b.list, b.bytes, b.channels = nil, 0, nil
		b.end()
		return
	}
	if len(b.list) > before {
		b.arrived()
	}
}

// maxInboxBytes bounds the notifications that wait for the end of a transaction. A session that has more is ended.
const maxInboxBytes = 64 << 20

// A Notification is a notification that has arrived for a session.
type Notification struct {
	Backend          uint32 // the sender's process ID
	Channel, Payload string
}
