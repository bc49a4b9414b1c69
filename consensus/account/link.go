package account

import (
	"sync/atomic"
	"time"
)

// A Backlog is how long a message has waited in a socket, for its process to get a CPU. The kernel tells only when the last data of a read
// has arrived. An earlier message of that read may have waited since the read before it, which is Slack longer.
type Backlog struct{ Least, Slack time.Duration }

// exactSlack is the slack below which a backlog counts as exact.
const exactSlack = 200 * time.Microsecond

// maxHiddenFactor bounds how much longer than its known backlog a response is believed to have waited in this node's socket.
const maxHiddenFactor = 30

// A Link divides the round trips to one node. It is safe for concurrent use.
type Link struct {
	network atomic.Int64 // the moving average of the round trips whose backlogs were known exactly
}

// Divide returns how long a round trip has waited for the CPUs of this node and of the other one. transit is its time without the work of
// the other node. What the backlogs leave of that is the network's, but only up to twice its usual time if their slack can explain more.
func (l *Link) Divide(transit time.Duration, here, there Backlog) (waitedHere, waitedThere time.Duration) {
	network, usual := max(0, transit-here.Least-there.Least), time.Duration(l.network.Load())
	if slack := here.Slack + there.Slack; slack < exactSlack {
		l.network.Store(int64(usual + (network-usual)/4))
	} else if excess := min(network-2*usual, slack); excess > 0 {
		// Data piles up in the socket of the node that does not run. A node that reads a burst of responses has slack too, but hardly any backlog.
		switch {
		case there.Slack > 0 && (there.Least >= here.Least || here.Slack == 0):
			there.Least += min(excess, there.Slack)
		case here.Least >= excess/maxHiddenFactor:
			here.Least += min(excess, here.Slack)
		}
	}
	return here.Least, there.Least
}
