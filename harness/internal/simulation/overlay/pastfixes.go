package overlay

// returnIfUndone is an edit that makes a function return at once.
func returnIfUndone(function, results string) edit {
	return edit{function, atStart, "", "if UNDONE { return " + results + " }"}
}

// pastFixes are faults that the database once had, or that a protocol was designed against. A comment has the commit of the fix.
var pastFixes = []pastFix{
	{"leaderless-after-transfer", map[string][]edit{ // 5b0a12bd
		"consensus/transfer.go": {returnIfUndone("replica.campaignAfterFailedTransfer", "")},
	}},
	{"two-row-lock-holders", map[string][]edit{ // 84e371e5
		"txn/internal/server/lockfence.go": {returnIfUndone("Leaseholder.validateLocks", "nil"), returnIfUndone("Leaseholder.validateWriteLocks", "nil")},
	}},
	{"two-advisory-lock-holders", map[string][]edit{
		"txn/lockfence.go": {returnIfUndone("Tx.isLeased", "false")},
	}},
	{"split-aborts-commits", map[string][]edit{ // f297dfa5
		"txn/internal/server/leaseholder.go": {{"Leaseholder.proposeFor", after, "c.Quit = s.leadership.Done()", "if UNDONE { c.Quit = s.ctx.Done() }"}},
	}},
	{"destroyed-replica-stays-durable", map[string][]edit{ // fed59281
		"txn/mvcc/engine.go": {{"Engine.raiseDurable", before, "raise(d.index, p.index)", "if UNDONE { d.index = d.store.durable.Load() }; "}},
	}},
	{"busy-loop-in-compute", map[string][]edit{ // bc3dbf94
		"txn/internal/server/compute.go": {{"Leaseholder.openRows", instead, "if err := s.awaitVersions(ctx, left[0].intent.Txn); err != nil {",
			"if err := s.awaitVersions(ctx, left[0].intent.Txn); err != nil && !UNDONE { return err }"}},
	}},
	{"next-lock-holder-misses-commit", map[string][]edit{ // 84e371e5
		"txn/lockfence.go": {{"Tx.noteGrant", before, "t.c.observe(g.Floor)", "if UNDONE { return }; "}},
	}},
	{"orphaned-locks-stay", map[string][]edit{ // 2859b5ed
		"txn/internal/server/lockorphans.go": {returnIfUndone("orphanSearch.run", "")},
	}},
	{"large-record-stays", map[string][]edit{ // 8db1ecf3
		"txn/internal/server/keylessrecords.go": {returnIfUndone("Leaseholder.queueKeylessRecord", "")},
	}},
	{"double-booking", map[string][]edit{
		"query/dml_exclusion.go": {returnIfUndone("conflictCheck.excludeWriters", "nil")},
	}},
	{"broken-link", map[string][]edit{
		"cluster/relay.go": {returnIfUndone("Node.findRelay", "")},
	}},
	{"timestamps-follow-clock-steps", map[string][]edit{
		"txn/internal/clock/clusterclock.go": {{"clusterClock.rebase", instead, "b.shift.size -= step", "if !UNDONE { b.shift.size -= step }"}},
	}},
	{"earlier-clock-hides-rows", map[string][]edit{
		"txn/internal/clock/align.go": {returnIfUndone("Monitor.NoteStoredTime", "false")},
	}},
	{"slow-clock-misses-commit", map[string][]edit{
		"txn/internal/clock/floors.go": {returnIfUndone("Monitor.sortedFloors", "nil")},
	}},
	{"stalled-node-misses-commit", map[string][]edit{ // commits gave a silent node 50 ms
		"txn/internal/clock/floors.go": {
			{"Monitor.awaitFloors", atStart, "", "if UNDONE { short, cancel := context.WithTimeout(ctx, 50*time.Millisecond); defer cancel(); ctx = short }"},
			{"Monitor.awaitFloors", before, "return context.Cause(ctx)", "if UNDONE { return nil }; "},
		},
	}},
	{"clock-set-back-misses-commit", map[string][]edit{
		"txn/internal/clock/clusterclock.go": {returnIfUndone("clockBase.isSetback", "false")},
	}},
	{"lost-reply-runs-again", map[string][]edit{
		"txn/internal/server/receipt.go": {returnIfUndone("Leaseholder.storedReceipt", "nil, nil")},
	}},
	{"fenced-work-commits", map[string][]edit{
		"txn/internal/server/receipt.go": {returnIfUndone("Leaseholder.checkReceipt", "nil")},
		"txn/forward.go":                 {returnIfUndone("Client.revokeAt", "")},
	}},
	{"checkpoint-loses-intents", map[string][]edit{
		"txn/mvcc/checkpoint.go": {returnIfUndone("applier.stageTxnRow", "")},
	}},
	{"query-ignores-barrier", map[string][]edit{
		"txn/sharedbarriers.go": {{"Client.requestBarriers", after, "barriers[i], rest = rest.Cut()", "if UNDONE { barriers[i].Index = 0 }"}},
	}},
	{"commit-under-new-lease-is-invisible", map[string][]edit{ // 59f9a976
		"txn/internal/clock/floors.go": {returnIfUndone("Monitor.AwaitVisible", "nil")},
	}},
	{"merge-freezes-for-slow-follower", map[string][]edit{
		"cluster/merge_rehearsal.go": {
			returnIfUndone("Node.rehearse", "nil, nil"),
			{"Node.awaitVoters", atStart, "", "if UNDONE { p = patience{flushPatience.total, flushPatience.total} }"},
		},
		"cluster/merge_timeout.go": {{"Node.mayStillMerge", instead, "frozenFor > frozenPatience.straggler", "frozenFor > frozenPatience.straggler && !UNDONE"}},
	}},
	{"endless-splits", map[string][]edit{
		"txn/mvcc/size.go":      {returnIfUndone("Store.SizeBytes", `s.SizeOf("", "")`)},
		"txn/ledshards.go":      {returnIfUndone("LedShard.Bytes", "h.store.SizeOf(start, end)")},
		"query/engine_split.go": {{"Engine.sizeSplitKey", atStart, "", splitByFileSizes}},
	}},
}

// splitByFileSizes searches a split key byte by byte, whether or not a row has it. Like all edits it has one line.
const splitByFileSizes = `if UNDONE { ` +
	`total := h.Bytes(h.Span.Start, h.Span.End); ` +
	`below := func(k []byte) int64 { if string(k) <= h.Span.Start { return 0 }; if !h.Span.Contains(string(k)) { return total }; return h.Bytes(h.Span.Start, string(k)) }; ` +
	`var key []byte; ` +
	`for len(key) < 256 && below(key) < total*7/16 { ` +
	`next := 0; for step := 128; step > 0; step /= 2 { if below(append(key, byte(next+step))) <= total/2 { next += step } }; key = append(key, byte(next)) }; ` +
	`if total <= limit || string(key) < catalog.BucketStart(0, 0) || below(key) <= total/8 || below(key) >= total*7/8 { return "", nil }; ` +
	`return string(key), nil }`
