package runner

// PretendSeveralNodes makes IsSingleNode false until restore is called or the cluster changes. It is for tests of a whole engine.
func (r *Runner) PretendSeveralNodes() (restore func()) {
	view, _ := r.Node.View()
	r.members.Store(&clusterSize{view, false})
	return func() { r.members.Store(nil) }
}
