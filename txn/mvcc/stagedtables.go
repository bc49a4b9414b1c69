package mvcc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableBytes is the size from which on a staged file is finished.
const tableBytes = 32 << 20

// stagedTables are SSTables with all rows of a store, or all its versions. Each also has a range deletion from its first key to
// that of the next file, so that together they replace the store's rows when Pebble ingests them.
type stagedTables struct {
	e     *Engine
	space uint64
	names []string
	w     *sstable.Writer
	start []byte // lower bound of the present file
	last  []byte // latest key without its suffix
	bytes int    // size of the present file
}

func newStagedTables(e *Engine, space uint64) *stagedTables {
	return &stagedTables{e: e, space: space, start: appendKey(nil, space, tableLocal, "")}
}

func appendShard(b []byte, shard uint64) []byte { return binary.BigEndian.AppendUint64(b, shard) }

// stageDir returns the directory of staged files.
func (e *Engine) stageDir() string { return e.opts.FS.PathJoin(e.opts.Dir, "stage") }

// createStagedTable creates an SSTable for ingestion.
func createStagedTable(e *Engine) (name string, w *sstable.Writer, err error) {
	e.mu.Lock()
	e.stagedFiles++
	name = e.opts.FS.PathJoin(e.stageDir(), fmt.Sprintf("%d.sst", e.stagedFiles))
	e.mu.Unlock()
	if err := e.opts.FS.MkdirAll(e.stageDir(), 0o755); err != nil {
		return "", nil, err
	}
	f, err := e.opts.FS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return "", nil, err
	}
	o := dbOf(e).options.MakeWriterOptions(0, dbOf(e).pebble.TableFormat())
	return name, sstable.NewWriter(objstorageprovider.NewFileWritable(f), o), nil
}

// createFile creates the next file.
func (t *stagedTables) createFile() error {
	name, w, err := createStagedTable(t.e)
	if err == nil {
		t.names, t.w, t.bytes = append(t.names, name), w, 0
	}
	return err
}

// add writes an entry to the present SSTable. Beyond tableBytes it starts a new one, but never between the versions of
// one key. Keys must ascend.
func (t *stagedTables) add(key, value []byte) error {
	prefix := key[:suffixOffset(key)]
	if t.w != nil && t.bytes > tableBytes && !bytes.Equal(prefix, t.last) {
		if err := t.finishFile(prefix); err != nil {
			return err
		}
	}
	t.last = append(t.last[:0], prefix...)
	if t.w == nil {
		if err := t.createFile(); err != nil {
			return err
		}
	}
	t.bytes += len(key) + len(value)
	return t.w.Set(key, value)
}

// finishFile adds the range deletion of [t.start, to) to the present file and closes it. The next file starts at to.
func (t *stagedTables) finishFile(to []byte) error {
	w := t.w
	t.w = nil
	err := errors.Join(w.DeleteRange(t.start, to), w.Close())
	t.start = append([]byte{}, to...)
	return err
}

// finish closes the last file, with a range deletion up to the end of the store's keys.
func (t *stagedTables) finish() error {
	if t.w == nil {
		if err := t.createFile(); err != nil {
			return err
		}
	}
	return t.finishFile(appendKey(nil, t.space, tableEnd, ""))
}

// discard removes the files.
func (t *stagedTables) discard() (err error) {
	if t.w != nil {
		err = t.w.Close()
		t.w = nil
	}
	for _, name := range t.names {
		if e := t.e.opts.FS.Remove(name); !errors.Is(e, os.ErrNotExist) {
			err = errors.Join(err, e)
		}
	}
	t.names = nil
	return err
}
