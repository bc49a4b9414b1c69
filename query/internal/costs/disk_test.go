package costs_test

import (
	"path"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// A disk is a node's file system in memory. It counts all syncs, and can hold those of the Raft log. Others cannot wait: Pebble
// syncs under mutexes, and a goroutine that waits for a mutex keeps synctest.Wait from returning.
type disk struct {
	vfs.FS

	mu      sync.Mutex
	changed sync.Cond
	syncs   int64
	holding bool
	delay   time.Duration // of a sync of the log
	// The syncs of the log complete in the order in which they began.
	begun, completed int64
}

func newDisk() *disk {
	d := new(disk)
	d.changed.L = &d.mu
	d.FS = errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(d.observe))
	return d
}

// observe is called before each operation on a file.
func (d *disk) observe(op errorfs.Op) error {
	if k := op.Kind; k != errorfs.OpFileSync && k != errorfs.OpFileSyncData && k != errorfs.OpFileSyncTo {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.syncs++
	if dir, _ := path.Split(op.Path); path.Base(dir) != "log" {
		return nil
	}
	sleepUnlocked(&d.mu, d.delay)
	if d.holding {
		d.begun++
		for turn := d.begun; d.completed < turn; {
			d.changed.Wait()
		}
	}
	return nil
}

// sleepUnlocked releases a mutex while it sleeps, because a goroutine that waits for one stops the clock.
func sleepUnlocked(mu *sync.Mutex, d time.Duration) {
	if d > 0 {
		mu.Unlock()
		defer mu.Lock()
		time.Sleep(d)
	}
}

// hold sets whether syncs of the log wait for completeNext.
func (d *disk) hold(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.holding = on
}

// completeNext completes the oldest held sync, and reports whether there was one.
func (d *disk) completeNext() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.completed == d.begun {
		return false
	}
	d.completed++
	d.changed.Broadcast()
	return true
}

func (d *disk) countSyncs() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.syncs
}
