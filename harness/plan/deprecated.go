package plan

// Sure is LowerBound.
//
// Deprecated: Use LowerBound.
func (c *Capacity) Sure() float64 { return c.LowerBound() }
