package slt

// Complaint is Mismatch.
//
// Deprecated: Use Mismatch.
type Complaint = Mismatch
