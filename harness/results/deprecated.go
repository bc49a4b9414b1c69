package results

// Again is RerunCommand.
//
// Deprecated: Use RerunCommand.
func (r *Row) Again(seed string, changes ...Key) Command { return r.RerunCommand(seed, changes...) }
