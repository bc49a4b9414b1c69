package measure

// Spread is RuntimeHistogram.
//
// Deprecated: Use RuntimeHistogram.
type Spread = RuntimeHistogram
