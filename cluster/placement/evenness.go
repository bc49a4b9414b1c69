package placement

import "math"

// Evenness is the highest load of a node, relative to its share, in each dimension. 0 is even, 0.1
// is 10 % above the share. A dimension without load is even.
type Evenness struct {
	Replicas float64 `json:"replicas"`
	Leaders  float64 `json:"leaders"`
	Ops      float64 `json:"operations"`
	CPU      float64 `json:"cpu"`
	Bytes    float64 `json:"bytes"`
}

// evenness returns, for each dimension of load, how far the most loaded node is above its fair share.
func (l *layout) evenness() Evenness {
	var excess vector
	for i := range l.nodes {
		node := &l.nodes[i]
		for d := range numDims {
			if node.share[d] > 0 {
				excess[d] = max(excess[d], node.load[d]/node.share[d]-1)
			}
		}
	}
	return Evenness{excess[dimReplicas], excess[dimLeaders], excess[dimOps], excess[dimCPU], excess[dimBytes]}
}

// Measure returns the Evenness of s, or an error if s is invalid.
func Measure(s State) (Evenness, error) {
	o := Options{}
	if err := o.validate(); err != nil {
		return Evenness{}, err
	}
	l, err := newLayout(s, o)
	if err != nil {
		return Evenness{}, err
	}
	return l.evenness(), nil
}

// LowerBound returns the least number of replicas that any plan has to copy so that draining and
// dead nodes become empty, and all others have their share of replicas within the tolerance. Each
// copy relieves one node and fills another. It returns an error if s is invalid.
func LowerBound(s State, tolerance float64) (int, error) {
	o := Options{Count: tolerance}
	if err := o.validate(); err != nil {
		return 0, err
	}
	l, err := newLayout(s, o)
	if err != nil {
		return 0, err
	}
	over, under := 0, 0
	for i := range l.nodes {
		node := &l.nodes[i]
		slack := max(tolerance*node.share[dimReplicas], 1)
		if node.Condition > Suspect {
			slack = 0
		}
		// Round up to whole replicas.
		over += int(math.Ceil(max(node.load[dimReplicas]-node.share[dimReplicas]-slack, 0) - epsilon))
		under += int(math.Ceil(max(node.share[dimReplicas]-slack-node.load[dimReplicas], 0) - epsilon))
	}
	return max(over, under), nil
}
