package scenario

// The points of the shortcuts. The name of a shortcut follows each prefix.
const (
	SkipPrefix   = "skip shortcut "   // a run sometimes goes without it
	ShrinkPrefix = "shrink shortcut " // it has limits of 2 or 3
	// AuditPoint turns on the assertions that repeat work by the general path.
	AuditPoint = "audit the shortcuts"
)
