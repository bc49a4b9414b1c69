package liveness

import (
	"fmt"

	"github.com/phantomdb/phantomdb/consensus"
)

// A Condition is a Detector's opinion of a node.
type Condition uint8

// The conditions.
const (
	Alive   Condition = iota
	Unheard           // silent to the observer, but other nodes reach it
	Suspect
	Dead
)

func (c Condition) String() string {
	if c > Dead {
		return fmt.Sprintf("condition %d", uint8(c))
	}
	return [...]string{"alive", "unheard", "suspect", "dead"}[c]
}

// An ActionKind says what the driver has to do.
type ActionKind uint8

// The kinds of action.
const (
	// Probe: ping Node directly and through each node in Via, and report results with ProbeResult.
	Probe ActionKind = iota
	// DeclareSuspect, DeclareDead, DeclareAlive: replicate the new condition to the cluster.
	DeclareSuspect
	DeclareDead
	DeclareAlive
)

func (k ActionKind) String() string {
	if k > DeclareAlive {
		return fmt.Sprintf("action %d", uint8(k))
	}
	return [...]string{"probe", "suspect", "dead", "alive"}[k]
}

// An Action is a task for the driver.
type Action struct {
	Kind  ActionKind
	Node  consensus.NodeID
	Epoch uint64
	Via   []consensus.NodeID
}

func (a Action) String() string {
	if a.Kind == Probe {
		return fmt.Sprintf("probe %d via %v", a.Node, a.Via)
	}
	return fmt.Sprintf("%v %d epoch=%d", a.Kind, a.Node, a.Epoch)
}
