package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Prune removes all backups of a folder except the latest keep ones, and the blocks that no remaining backup uses, including
// those that an interrupted Prune has left. It keeps the blocks of interrupted backups.
func Prune(dir string, keep int) error {
	if keep < 1 {
		return fmt.Errorf("backup: keep %d backups, expected 1 or more", keep)
	}
	f, unlock, err := openForWriting(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.prune(keep), unlock())
}

// prune is Prune for a locked folder.
func (f *Folder) prune(keep int) error {
	names, err := f.Names()
	if err != nil {
		return err
	}
	removed := names[:max(0, len(names)-keep)]
	// Read all remaining manifests before removing anything: one that cannot be read may need any
	// block.
	needed := map[string]bool{}
	for _, name := range names[len(removed):] {
		m, err := f.Manifest(name)
		if err != nil {
			return fmt.Errorf("%w; nothing was removed", err)
		}
		for _, r := range m.Ranges {
			if r.Rows > 0 {
				needed[f.blockPath(r.Digest)] = true
			}
		}
	}
	interrupted, err := f.readJournal()
	if err != nil {
		return err
	}
	for _, r := range interrupted {
		if r.Rows > 0 {
			needed[f.blockPath(r.Digest)] = true
		}
	}
	for _, name := range removed {
		if err := os.Remove(filepath.Join(f.dir, name+manifestSuffix)); err != nil {
			return fmt.Errorf("backup: %w", err)
		}
	}
	if err := syncDir(f.dir); err != nil { // the manifests must be gone before their blocks
		return err
	}
	return filepath.WalkDir(filepath.Join(f.dir, "blocks"), func(name string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // no block was ever written
			return nil
		}
		if err != nil || e.IsDir() || needed[name] {
			return err
		}
		return os.Remove(name)
	})
}
