package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// TCP is a Wire over TCP sockets. Options apply to every transport that it opens, except Node,
// Cluster, Peers and Resolve, which the node sets.
type TCP struct {
	Options transport.TCPOptions
	// Advertise is the address at which other nodes reach this one. Default: the listening address.
	Advertise string

	mu         sync.Mutex
	transports []*transport.TCP // guarded by mu; open transports
	tls        *tls.Config      // guarded by mu; set by SetTLS
}

// SetTLS replaces Options.TLS for new connections of all transports.
func (w *TCP) SetTLS(config *tls.Config) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.transports {
		if err := t.SetTLS(config); err != nil {
			return err
		}
	}
	w.tls = config
	return nil
}

// Who implements Wire. It asks the node at addr for its cluster and its id.
func (w *TCP) Who(ctx context.Context, addr string) (uint64, consensus.NodeID, error) {
	w.mu.Lock()
	config := cmp.Or(w.tls, w.Options.TLS)
	w.mu.Unlock()
	return transport.Identify(ctx, addr, config)
}

// Open implements Wire. It starts to listen, and returns the node's transport and its advertised address.
func (w *TCP) Open(cluster uint64, node consensus.NodeID, resolve func(consensus.NodeID) (string, error)) (transport.Transport, string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.Options
	o.Cluster, o.Node, o.Peers, o.Resolve, o.TLS = cluster, node, nil, resolve, cmp.Or(w.tls, o.TLS)
	t, err := transport.ListenTCP(o)
	if err != nil {
		return nil, "", err
	}
	w.transports = append(w.transports, t)
	return &tcpTransport{t, w}, cmp.Or(w.Advertise, t.Addr().String()), nil
}

// A tcpTransport is a node's transport over a TCP, from which it is removed when it is closed.
type tcpTransport struct {
	*transport.TCP
	w *TCP
}

// Close removes the transport from the network's list, and closes it.
func (e *tcpTransport) Close() error {
	e.w.mu.Lock()
	e.w.transports = slices.DeleteFunc(e.w.transports, func(t *transport.TCP) bool { return t == e.TCP })
	e.w.mu.Unlock()
	return e.TCP.Close()
}

// AdmitsAnyPeer reports whether every process that reaches the node's address can join the cluster, and so read all its data.
func (n *Node) AdmitsAnyPeer() bool {
	w, isTCP := n.o.Wire.(*TCP)
	return isTCP && w.Options.TLS == nil && !w.Options.Alone
}

// checkAlone returns an error if the node refuses all peers, and its cluster has others. It would wait for them for ever.
func (n *Node) checkAlone() error {
	w, isTCP := n.o.Wire.(*TCP)
	if nodes := n.view.state.Load().Nodes(); isTCP && w.Options.Alone && len(nodes) > 1 {
		return fmt.Errorf("cluster: node %d is one of %d nodes, which need certificates if clients need passwords: "+
			"run phantom cert authority --replaces %s, and see docs/operating/security.md", n.id.Node, len(nodes), n.o.Dir)
	}
	return nil
}
