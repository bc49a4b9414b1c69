package shortcut

// The shortcuts that this layer takes or limits.
const (
	LocalCall      id = "LocalCall"
	LocalGet       id = "LocalGet"
	LocalScan      id = "LocalScan"
	WriteIndex     id = "WriteIndex"
	KnownRows      id = "KnownRows"
	AbsentKeys     id = "AbsentKeys"
	LocksAhead     id = "LocksAhead"
	ReadBarrier    id = "ReadBarrier"
	QuietReplicas  id = "QuietReplicas"
	FollowerRead   id = "FollowerRead"
	Hedge          id = "Hedge"
	SentWrites     id = "SentWrites"
	BatchedCalls   id = "BatchedCalls"
	EarlyRelease   id = "EarlyRelease"
	PartialRead    id = "PartialRead"
	VouchedKeys    id = "VouchedKeys"
	RecentWrites   id = "RecentWrites"
	OnePhaseCommit id = "OnePhaseCommit"
	DeferredEnd    id = "DeferredEnd"
	UnlockedCommit id = "UnlockedCommit"
	GapLatches     id = "GapLatches"
	Streaming      id = "Streaming"
	LazyIntents    id = "LazyIntents"
	RowCache       id = "RowCache"
	EmptySpans     id = "EmptySpans"
	FilledSpans    id = "FilledSpans"
	DeadSpans      id = "DeadSpans"

	LocalAttachments id = "LocalAttachments"
)
