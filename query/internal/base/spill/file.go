package spill

import (
	"fmt"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// checkBytes is how much a file grows between two checks of the free disk space.
const checkBytes = 16 << 20

// A File is a temporary file of blocks with checksums. The first Write creates it. It is for one goroutine.
type File struct {
	FS  vfs.FS
	Dir string // must exist

	path     string
	file     vfs.File
	size     int64
	unlinked bool // removed from the directory while still open
}

// A Block is a range of a File.
type Block struct {
	Bytes  int64
	offset int64
	sum    uint64
}

// Write appends a block. It may change b. It fails while the disk is nearly full, because a node stops if it cannot write its log.
func (f *File) Write(b []byte) (Block, error) {
	if f.file == nil {
		path := f.FS.PathJoin(f.Dir, fmt.Sprintf("phantomdb-%016x.rows", rand.Uint64()))
		file, err := f.FS.Create(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return Block{}, fileError("create", err)
		}
		f.file, f.path = file, path
		f.unlinked = f.FS.Remove(path) == nil // so it disappears even if the process dies
	}
	at := Block{int64(len(b)), f.size, xxhash.Sum64(b)}
	if f.size/checkBytes != (f.size+at.Bytes)/checkBytes {
		if free, enough := mvcc.HasFreeSpace(f.FS, f.Dir); !enough {
			return Block{}, withMemoryDetail(sqlstate.New(sqlstate.DiskFull, "could not write to a temporary file: the disk has %d MB left", free>>20))
		}
	}
	if _, err := f.file.Write(b); err != nil {
		return Block{}, fileError("write to", err)
	}
	f.size += at.Bytes
	return at, nil
}

// Read returns a block. into is its buffer, if it is long enough.
func (f *File) Read(at Block, into []byte) ([]byte, error) {
	if int64(cap(into)) < at.Bytes {
		into = make([]byte, at.Bytes)
	}
	into = into[:at.Bytes]
	if _, err := f.file.ReadAt(into, at.offset); err != nil {
		return nil, fileError("read", err)
	}
	if xxhash.Sum64(into) != at.sum {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "temporary file is corrupt")
	}
	return into, nil
}

// Close removes the file; the next Write creates another. An error does not matter, as the rows are no longer needed.
func (f *File) Close() {
	if f.file == nil {
		return
	}
	_ = f.file.Close()
	if !f.unlinked {
		_ = f.FS.Remove(f.path)
	}
	*f = File{FS: f.FS, Dir: f.Dir}
}

// fileError returns the SQL error for a failed operation on a temporary file. what is its verb.
func fileError(what string, err error) error {
	code := sqlstate.IOError
	if vfs.IsNoSpaceError(err) {
		code = sqlstate.DiskFull
	}
	return withMemoryDetail(sqlstate.New(code, "could not %s a temporary file: %w", what, err))
}

// withMemoryDetail adds to an error the detail that the statement exceeds its memory limit.
func withMemoryDetail(err *sqlstate.Error) error {
	return err.With("The statement exceeds its memory limit.", "")
}
