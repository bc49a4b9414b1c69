package exec

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
)

// For small tables a request costs more than its fragment, so the node's own replicas run that if they can. The context of these calls has
// the Gather's program, which is then neither encoded nor compiled again. It still runs for each bucket, so the result is the same, to
// the last bit of a sum of floats.

// A replicaRemote is a Remote whose node may have replicas of all buckets.
type replicaRemote interface {
	// SuitsReplicas reports whether AskReplicas is worth a try for the calls of a fragment with some tables.
	SuitsReplicas(tables []*catalog.Table, calls []Call) bool
	// AskReplicas is Ask on this node. It returns nil if the calls must be sent after all.
	AskReplicas(ctx context.Context, calls []Call) ([][][]byte, error)
}

// ownProgramName is the name in a request whose context has the program, under ownProgramKey.
const ownProgramName = 0

type ownProgramKey struct{}

// askReplicas returns the answers of this node's replicas to q, or nil.
func (o *gatherOp) askReplicas(r *run, in *Input, q *request, calls []Call, buckets []int) ([][][]byte, error) {
	replicas, ok := r.input.Remote.(replicaRemote)
	if !ok || in.Local || len(o.tables) == 0 || !replicas.SuitsReplicas(o.tables, calls) {
		return nil, nil
	}
	q.name = ownProgramName
	q.setArgs(in, calls, buckets)
	answers, err := replicas.AskReplicas(context.WithValue(r.ctx, ownProgramKey{}, o.program), calls)
	if err != nil {
		return nil, err
	}
	return answers, expandParts(answers)
}
