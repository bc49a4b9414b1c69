package backup

import (
	"archive/tar"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// blockName returns the path of a block relative to the folder or archive, with slashes.
func blockName(digest []byte) string {
	name := hex.EncodeToString(digest)
	return path.Join("blocks", name[:2], name)
}

// A Folder is a directory with any number of backups, or a tar archive with one. It is safe for
// concurrent use.
type Folder struct {
	dir string
	// For an archive: the file, and the positions of its parts.
	file    *os.File
	entries map[string]archiveEntry

	mu      sync.Mutex
	written map[string]bool // blocks written since it was opened; guarded by mu
	rewrite bool            // writes the blocks of earlier backups again
}

type archiveEntry struct{ offset, size int64 }

// The layers do not let the database and its commands' flags share code, so harness/internal/base/cli has the same rule.
var (
	// remotePrefix matches how a URL and a path of scp or rclone begin, but no drive of Windows.
	remotePrefix = regexp.MustCompile(`^[^/\\]{2,}:[^/\\]*`)
	// timeInName matches a name whose first colon is that of a time of day, as in run-12:30.
	timeInName = regexp.MustCompile(`^([^:]*[^\d.:])?\d\d:\d\d(\D|$)`)
)

// isRemote reports whether a path is a URL, or has the form host:path and does not begin with the name of a local file.
func isRemote(name string) bool {
	first := remotePrefix.FindString(name)
	if first == "" || timeInName.MatchString(first) {
		return false
	}
	_, err := os.Lstat(first)
	return err != nil || strings.HasSuffix(first, ":")
}

// checkLocal refuses a remote path. The operating system would take s3://bucket for a local directory "s3:".
func checkLocal(name string) error {
	if isRemote(name) {
		return fmt.Errorf("backup: %s is a URL or a remote path: expected a local path; begin with ./ if it is one, or pass the archive through a pipe", name)
	}
	return nil
}

// Open opens a directory with backups, or an archive, for reading.
func Open(name string) (*Folder, error) {
	if err := checkLocal(name); err != nil {
		return nil, err
	}
	info, err := os.Stat(name)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	f := &Folder{dir: name, written: map[string]bool{}}
	if !info.IsDir() {
		err = f.readArchiveIndex()
	}
	return f, err
}

// readArchiveIndex finds the files in an archive.
func (f *Folder) readArchiveIndex() (err error) {
	if f.file, err = os.Open(f.dir); err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	f.entries = map[string]archiveEntry{}
	for r := tar.NewReader(f.file); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return errors.Join(fmt.Errorf("backup: %s: %w: %w", f.dir, ErrUnfinished, err), f.file.Close())
		}
		at, err := f.file.Seek(0, io.SeekCurrent)
		if err != nil {
			return errors.Join(fmt.Errorf("backup: %s: %w", f.dir, err), f.file.Close())
		}
		f.entries[h.Name] = archiveEntry{at, h.Size}
	}
}

// Close closes the folder.
func (f *Folder) Close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}

// read reads a file by its path.
func (f *Folder) read(name string) ([]byte, error) {
	if f.file == nil {
		return os.ReadFile(filepath.Join(f.dir, filepath.FromSlash(name)))
	}
	p, ok := f.entries[name]
	if !ok {
		return nil, &fs.PathError{Op: "read", Path: f.dir + "/" + name, Err: fs.ErrNotExist}
	}
	b := make([]byte, p.size)
	_, err := f.file.ReadAt(b, p.offset)
	return b, err
}

// Names returns the names of the complete backups, the oldest first.
func (f *Folder) Names() (names []string, err error) {
	if f.file != nil {
		for name := range f.entries {
			names = append(names, name)
		}
	} else {
		files, err := os.ReadDir(f.dir)
		if err != nil {
			return nil, fmt.Errorf("backup: %w", err)
		}
		for _, file := range files {
			names = append(names, file.Name())
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !f.isManifest(name) })
	for i, name := range names {
		names[i] = strings.TrimSuffix(name, manifestSuffix)
	}
	slices.Sort(names)
	return names, nil
}

// isManifest reports whether a file is a manifest, perhaps a damaged or a renamed one. Dumps of other programs have the same extension.
func (f *Folder) isManifest(file string) bool {
	name, ok := strings.CutSuffix(file, manifestSuffix)
	if !ok || isTime(name) || f.file != nil {
		return ok
	}
	r, err := os.Open(filepath.Join(f.dir, file))
	if err != nil {
		return true // readManifest reports it
	}
	defer r.Close()
	head := make([]byte, len(manifestHead))
	_, err = io.ReadFull(r, head)
	return err == nil && string(head) == manifestHead
}

// Manifest returns the manifest of a backup, with an empty name that of the latest. It returns ErrUnfinished if the folder
// has no complete backup.
func (f *Folder) Manifest(name string) (*Manifest, error) {
	names, err := f.latestFirst()
	switch {
	case err != nil:
		return nil, err
	case name == "":
		name = names[0]
	case !slices.Contains(names, name):
		return nil, fmt.Errorf("backup %s does not exist in %s; available: %s", name, f.dir, strings.Join(names, ", "))
	}
	return f.readManifest(name)
}

// latestFirst returns the names of the backups by their age, and then those that were renamed. It returns ErrUnfinished if there are none.
func (f *Folder) latestFirst() ([]string, error) {
	names, err := f.Names()
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("backup: %s: %w", f.dir, ErrUnfinished)
	}
	slices.Reverse(names)
	renamed := slices.DeleteFunc(slices.Clone(names), isTime)
	return append(slices.DeleteFunc(names, func(name string) bool { return !isTime(name) }), renamed...), err
}

func (f *Folder) readManifest(name string) (*Manifest, error) {
	b, err := f.read(name + manifestSuffix)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	return parseManifest(name, b)
}

// blockPath returns the path of a block's file in the file system, including the folder.
func (f *Folder) blockPath(digest []byte) string {
	return filepath.Join(f.dir, filepath.FromSlash(blockName(digest)))
}

// has reports whether the folder has the block with a digest.
func (f *Folder) has(digest []byte) bool {
	info, err := os.Stat(f.blockPath(digest))
	return err == nil && info.Size() > 0
}

// put writes a block unless the folder has it, and returns the number of written bytes. With f.rewrite it replaces a block
// of an earlier backup.
func (f *Folder) put(digest, data []byte) (int64, error) {
	f.mu.Lock()
	there := f.written[string(digest)]
	f.written[string(digest)] = true
	f.mu.Unlock()
	if there || !f.rewrite && f.has(digest) {
		return 0, nil
	}
	name := f.blockPath(digest)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return 0, fmt.Errorf("backup: %w", err)
	}
	return int64(len(data)), writeFileAtomically(name, data)
}

// writeFileAtomically writes a file that only its owner can read, under a unique temporary name, and renames it. Unlike
// folder.ReplaceFile it is safe when two backups write the same block, and it leaves syncing the directory to the caller, which does
// that once for all blocks.
func writeFileAtomically(name string, data []byte) error {
	t, err := os.CreateTemp(filepath.Dir(name), ".new-*")
	if err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	_, err = t.Write(data)
	if err == nil {
		err = t.Sync()
	}
	if err = errors.Join(err, t.Close()); err == nil {
		err = os.Rename(t.Name(), name)
	}
	if err != nil {
		return fmt.Errorf("backup: %w", errors.Join(err, os.Remove(t.Name())))
	}
	return nil
}

// syncDir syncs a directory, so that new names in it are durable. Windows does so by itself, and cannot
// sync directories.
func syncDir(name string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(name)
	if err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	return errors.Join(d.Sync(), d.Close())
}

// finish completes the backup: it syncs the directories of its blocks, and then writes the manifest durably. It changes m.Name if
// another backup has that, as one of another database as of the same time does.
func (f *Folder) finish(m *Manifest) error {
	names, err := f.Names()
	if err != nil {
		return err
	}
	for slices.Contains(names, m.Name) {
		m.Name = nameAfter(m.Name, m.Time)
	}
	// Sync the blocks before the manifest exists. Some may come from an interrupted backup, which may
	// not have synced their directories.
	dirs := map[string]bool{f.dir: true}
	for _, r := range m.Ranges {
		if r.Rows > 0 {
			dir := filepath.Dir(f.blockPath(r.Digest))
			dirs[dir], dirs[filepath.Dir(dir)] = true, true
		}
	}
	for dir := range dirs {
		if err := syncDir(dir); err != nil {
			return err
		}
	}
	b, err := m.encode()
	if err != nil {
		return err
	}
	if err := writeFileAtomically(filepath.Join(f.dir, m.Name+manifestSuffix), b); err != nil {
		return err
	}
	return syncDir(f.dir)
}

// openForWriting creates a directory if necessary, and locks it. It must be empty or have backups. Until unlock is called,
// no other process can write to it.
func openForWriting(dir string) (f *Folder, unlock func() error, err error) {
	if err := checkLocal(dir); err != nil {
		return nil, nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, fmt.Errorf("backup: %w", err)
	}
	if f, err = Open(dir); err != nil {
		return nil, nil, err
	}
	if f.file != nil {
		return nil, nil, errors.Join(fmt.Errorf("backup: %s is a file, expected a directory", dir), f.Close())
	}
	unlock, err = f.lock()
	return f, unlock, err
}

// lockName is the file that a process locks while it writes to a folder.
const lockName = "lock"

// lock takes the folder's lock file, so that no other process writes to it. It fails if another process holds the lock, or if
// the folder has files but no lock file, and so is not a folder of backups.
func (f *Folder) lock() (unlock func() error, err error) {
	files, err := os.ReadDir(f.dir)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	files = slices.DeleteFunc(files, func(e fs.DirEntry) bool { return e.Name() == "lost+found" }) // in the root of a new volume
	info, err := os.Lstat(filepath.Join(f.dir, lockName))
	ours := err == nil && info.Mode().IsRegular() && info.Size() == 0 // locking empties the file
	if !ours && len(files) > 0 {
		return nil, fmt.Errorf("backup: %s is not empty (it contains %s): expected a backup directory or an empty directory", f.dir, files[0].Name())
	}
	l, err := vfs.Default.Lock(filepath.Join(f.dir, lockName))
	if err != nil {
		return nil, fmt.Errorf("backup: another backup is being written to %s: %w", f.dir, err)
	}
	return l.Close, nil
}
