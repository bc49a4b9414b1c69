package regex

// AllMatches returns the positions of the groups of each match.
var AllMatches = allMatches

// HasReferences reports whether the pattern has a back reference.
func (r *Regex) HasReferences() bool { return r.root.traits&references != 0 }
