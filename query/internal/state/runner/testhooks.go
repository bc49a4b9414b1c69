package runner

import "github.com/phantomdb/phantomdb/query/internal/base/atomicptr"

// PretendSeveralNodes makes IsSingleNode false until restore is called or the cluster changes. It is for tests of a whole engine.
func (r *Runner) PretendSeveralNodes() (restore func()) {
	view, _ := r.Node.View()
	atomicptr.Store(&r.members, &clusterSize{view, false})
	return func() { atomicptr.Store(&r.members, nil) }
}
