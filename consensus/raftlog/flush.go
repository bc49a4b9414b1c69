package raftlog

import (
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/consensus/internal/linger"
)

// keepBufferBytes bounds the memory that a buffer keeps between flushes.
const keepBufferBytes = 4 << 20

// Flush writes the buffer, syncs it if a Completion waits, and calls the Completions in order on
// this goroutine. With Inline the caller must call it; otherwise it runs ahead of the flusher.
// Concurrent calls are safe: each waits for the running flush and then writes the rest. It returns
// the error that stopped the Disk, if any. Completions must not call it. When garbage collection is
// due, it collects with Inline, and otherwise signals prepareWake.
func (d *Disk) Flush() error {
	d.flush(false)
	switch {
	case !d.needsGC():
	case !d.opts.Inline:
		signal(d.prepareWake)
	default:
		select {
		case d.gcLock <- struct{}{}:
			d.collectGarbage()
			<-d.gcLock
		default: // a scan or collection is running; the next Flush checks again
		}
	}
	return d.Err()
}

// flushLoop flushes whenever it is woken, until stopFlusher is closed.
func (d *Disk) flushLoop() {
	var lingering linger.Policy
	for {
		select {
		case <-d.flushWake:
			if !d.opts.Unprepared { // a sync in memory is not worth sharing
				lingering.Wait(func() int { return int(d.buffered.Load()) })
			}
			_ = d.Flush() // the Completions get the error
		case <-d.stopFlusher:
			return // Close does the last flush
		}
	}
}

// flush writes the buffer, syncs if a Completion waits or force is set, and calls the Completions.
// A new buffer fills meanwhile. An error stops the Disk, and the Completions receive it. Afterwards it evicts entries
// from the cache.
func (d *Disk) flush(force bool) {
	d.flushLock <- struct{}{}
	d.setProgress(true)
	defer func() {
		d.setProgress(false)
		<-d.flushLock
	}()
	d.mu.Lock()
	d.closeFrame()
	b := d.buf
	d.flushesBegun++
	if b.sync || force {
		d.syncing = d.tail
	}
	d.buf = buffer{writes: d.flushedBuf.writes[:0], waiters: d.flushedBuf.waiters[:0]}
	d.mu.Unlock()

	err := d.Err()
	if err == nil {
		err = d.writeBuffer(b.writes, b.sync || force)
		if err != nil {
			err = d.fail(err)
		}
	}
	// Before the Completions: a writer that they wake must not be held back by bytes that are written.
	d.buffered.Add(-b.recordBytes())
	for _, w := range b.waiters {
		if w.log == nil || !w.log.crashed.Load() {
			w.done.Written(err)
		}
	}
	d.recycleBuffer(b)
	d.evictCache()
}

// setProgress records a step of a flush, or its end.
func (d *Disk) setProgress(busy bool) {
	n := d.flushStep.Load() | 1
	if busy {
		n += 2
	} else {
		n++
	}
	d.flushStep.Store(n)
}

// Progress reports whether a flush is running, and a number that changes with each of its steps. If
// the number of a busy log does not change, the disk is stalled.
func (d *Disk) Progress() (step uint64, busy bool) {
	n := d.flushStep.Load()
	return n, n&1 == 1
}

// recordBytes returns the size of the records in a buffer whose frames are closed.
func (b *buffer) recordBytes() (bytes int64) {
	for i := range b.writes {
		w := &b.writes[i]
		for _, f := range w.frames {
			bytes += int64(le.Uint32(w.buf[f.at+4:]))
		}
	}
	return bytes
}

// recycleBuffer ends the flush of b, and keeps its memory for a later buffer.
func (d *Disk) recycleBuffer(b buffer) {
	var largest []byte
	for i := range b.writes {
		if w := &b.writes[i]; cap(w.buf) > cap(largest) && cap(w.buf) <= keepBufferBytes {
			largest = w.buf
		}
	}
	clear(b.waiters)
	clear(b.writes)
	d.flushedBuf = b
	d.mu.Lock()
	d.flushesReported++
	if cap(largest) > cap(d.spareBuf) {
		d.spareBuf = largest
	}
	d.mu.Unlock()
}

// writeBuffer writes the buffer to its segments, and syncs them if sync is set.
func (d *Disk) writeBuffer(writes []segmentWrite, sync bool) error {
	bytes, start := 0, time.Now()
	synced := d.stats.syncs.Load()
	for i := range writes {
		w := &writes[i]
		d.setProgress(true)
		if err := d.enterSegment(w.at.seg); err != nil {
			return err
		}
		d.finishHeaders(w)
		if _, err := d.currentSegment.file.WriteAt(w.buf, int64(w.at.off)); err != nil {
			return fmt.Errorf("raftlog: write %d bytes to segment %d at offset %d: %w", len(w.buf), w.at.seg, w.at.off, err)
		}
		d.unsynced = true
		bytes += len(w.buf)
		d.mu.Lock()
		d.written = position{w.at.seg, w.at.off + uint32(len(w.buf))}
		d.mu.Unlock()
	}
	if sync {
		d.setProgress(true)
		if err := d.sync(); err != nil {
			return err
		}
	}
	if bytes > 0 {
		d.stats.flushes.Add(1)
		d.stats.bytes.Add(int64(bytes))
	}
	if synced != d.stats.syncs.Load() || bytes > 0 {
		d.simulateDelay(bytes, synced != d.stats.syncs.Load(), start)
	}
	return nil
}

// simulateDelay sleeps for the rest of the simulated latency of a write that started at start.
func (d *Disk) simulateDelay(bytes int, synced bool, start time.Time) {
	if d.opts.Delay == nil {
		return
	}
	delay := d.opts.Delay(bytes, synced)
	wait := delay - time.Since(start)
	if wait <= 0 {
		return
	}
	end := start.UnixNano() + int64(delay)
	d.beginSync(end - int64(wait))
	time.Sleep(wait)
	d.endSync(end)
	if synced {
		d.stats.syncNanos.Add(int64(wait))
	}
}

// enterSegment makes a segment the current one, and creates its file. It first syncs the previous
// one, even if no Completion waits, because the durable position in a frame covers earlier
// segments.
func (d *Disk) enterSegment(num uint32) error {
	d.mu.Lock()
	s := d.segment(num)
	d.mu.Unlock()
	if d.currentSegment == s {
		return nil
	}
	if err := d.sync(); err != nil {
		return err
	}
	if err := d.makeSegment(s); err != nil {
		return err
	}
	d.currentSegment = s
	return nil
}

// finishHeaders writes the durable position and the checksum into the frame headers of w.
func (d *Disk) finishHeaders(w *segmentWrite) {
	for _, f := range w.frames {
		b := w.buf[f.at:]
		frameHeader{
			length: le.Uint32(b[4:]), records: le.Uint32(b[8:]),
			prevEnd: w.prevEnd, durable: d.syncedTo,
		}.encode(b, d.storeID, position{w.at.seg, w.at.off + uint32(f.at)})
	}
}

// sync makes all written data durable. It is never retried: after an error the kernel may have
// dropped the pages that it could not write.
func (d *Disk) sync() error {
	if !d.unsynced {
		return nil
	}
	start := time.Now()
	began := start.UnixNano()
	d.beginSync(began)
	err := d.currentSegment.file.SyncData()
	took := time.Since(start)
	d.endSync(began + int64(took))
	if err != nil {
		return fmt.Errorf("raftlog: sync segment %d: %w", d.currentSegment.num, err)
	}
	d.stats.syncNanos.Add(int64(took))
	d.stats.syncs.Add(1)
	d.unsynced = false
	d.mu.Lock()
	d.durable = d.written
	d.syncedTo = d.written
	d.mu.Unlock()
	return nil
}

// SyncTime returns for how long the Disk has been syncing, including a sync in progress. The difference of two results is the part of a wait
// that the device explains.
func (d *Disk) SyncTime() time.Duration {
	clock := d.syncClock.Load()
	if clock&1 == 0 {
		return time.Duration(clock >> 1)
	}
	return time.Duration(clock>>1 + time.Now().UnixNano())
}

// beginSync and endSync take nanoseconds since 1970.
func (d *Disk) beginSync(at int64) { d.syncClock.Add(-at<<1 + 1) }
func (d *Disk) endSync(at int64)   { d.syncClock.Add(at<<1 - 1) }

// writeEndFrame ends the log with an empty frame that records everything before it as durable.
// Damage to the last writes can then be distinguished from a torn end. It writes nothing if the log is empty or the Disk
// has failed.
func (d *Disk) writeEndFrame() {
	d.mu.Lock()
	empty := d.written == position{d.segments[0].num, segmentHeaderBytes}
	if !empty {
		d.reserve(0)
	}
	d.mu.Unlock()
	if !empty && d.Err() == nil {
		d.flush(true)
	}
}
