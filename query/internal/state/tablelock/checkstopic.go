package tablelock

import (
	"context"

	"github.com/phantomdb/phantomdb/query/internal/state/runner"
)

// checksTopic asks whether all foreign key checks of a node lock the referenced rows. A node of 0.6.0 validates its searches for referring
// rows, and so fails with needless conflicts, until all nodes have said so.
const checksTopic runner.Topic[struct{}, bool] = "foreign key checks"

// AnswerChecksTopic makes a node answer the nodes of 0.6.0.
func AnswerChecksTopic(r *runner.Runner) {
	checksTopic.Handle(r, func(context.Context, struct{}) (bool, error) { return true, nil })
}
