package consensus

import (
	"time"
)

// Options.LogTailBytes truncates a log only while it grows. Options.LogTailTime also frees the tails of groups that have become
// quiet, and then the files of the store's log.
const (
	// logExpiryChecks is the number of checks within Options.LogTailTime.
	logExpiryChecks = 10
	// minExpiredBytes is the least part of a log that is worth a flush of its machine.
	minExpiredBytes = 128 << 10
	// quietLogBytes bounds the writes between two checks of a store's log that may shrink.
	quietLogBytes = 4 << 20
)

// logExpiry is the state of expireLogs. It belongs to the tick loop.
type logExpiry struct {
	// applied has for each replica its applied index at the last logExpiryChecks checks, the oldest first.
	applied      map[*replica][]uint64
	writtenBytes int64 // of the store's log, at the last check
	quietChecks  int   // in a row
}

// logExpiryTicks returns the interval of expireLogs.
func (o *Options) logExpiryTicks() int {
	return int(max(o.LogTailTime/time.Duration(logExpiryChecks)/o.TickInterval, 1))
}

// expireLogs truncates the entries that were applied at least Options.LogTailTime ago, and shrinks the store's log if it is quiet.
func (h *Host) expireLogs() {
	e, applied := &h.logExpiry, map[*replica][]uint64{}
	h.replicas.Range(func(_, v any) bool {
		r := v.(*replica)
		if r.failed.Load() != nil {
			return true // its machine cannot be flushed, so its log cannot be truncated
		}
		history := e.applied[r]
		if len(history) == logExpiryChecks {
			if expired := r.log.SizeTo(history[0]); expired >= minExpiredBytes {
				r.worker.post(input{kind: inputTruncateLog, h: h, r: r, n: int(max(r.log.Bytes()-expired, 0))})
			}
			history = history[1:]
		}
		applied[r] = append(history, r.applied.Load())
		return true
	})
	disk := h.log.Disk()
	stats := disk.Stats()
	e.quietChecks++
	if stats.Bytes-e.writtenBytes >= quietLogBytes {
		e.quietChecks = 0
	}
	// Shrink copies the live entries, so it waits for those of a burst to expire.
	if e.quietChecks > logExpiryChecks || (e.quietChecks > 0 && stats.LiveBytes < quietLogBytes) {
		disk.Shrink()
	}
	e.applied, e.writtenBytes = applied, stats.Bytes
}
