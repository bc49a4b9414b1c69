package folder

import (
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ReadFile returns the content of a file.
func ReadFile(fs vfs.FS, name string) ([]byte, error) {
	f, err := fs.Open(name)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	return b, errors.Join(err, f.Close())
}

// WriteFile creates the file name, writes it with fill and syncs it, but not its directory. It
// removes the file after an error, so name should be a temporary file.
func WriteFile(fs vfs.FS, name string, fill func(io.Writer) error) error {
	file, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	err = fill(file)
	if err == nil {
		err = file.Sync()
	}
	err = errors.Join(err, file.Close())
	if err != nil {
		// The first error counts. The file is temporary, so a leftover does no harm.
		_ = fs.Remove(name)
	}
	return err
}

// ReplaceFile replaces the file name in dir atomically and durably.
func ReplaceFile(fs vfs.FS, dir, name string, data []byte) error {
	temporary := fs.PathJoin(dir, name+".tmp")
	err := WriteFile(fs, temporary, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
	if err != nil {
		return err
	}
	if err := fs.Rename(temporary, fs.PathJoin(dir, name)); err != nil {
		return err
	}
	return Sync(fs, dir)
}
