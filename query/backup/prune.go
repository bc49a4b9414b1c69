package backup

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/archive"
)

// A scope is what a backup is of. Only a backup of the same scope replaces another.
type scope struct {
	cluster  uint64
	database string
}

func (m *Manifest) scope() scope { return scope{m.Cluster, m.Database} }

// Prune keeps the latest keep backups of the whole cluster, and as many of each database that has its own. It removes the others, and
// the blocks that no remaining backup uses, including those that an interrupted Prune has left. It keeps the blocks of interrupted
// backups, manifests that were renamed, and all files that no backup has written.
func Prune(dir string, keep int) error {
	if keep < 1 {
		return fmt.Errorf("backup: keep %d backups, expected 1 or more", keep)
	}
	f, unlock, err := openForWriting(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.prune(keep, nil), unlock())
}

// prune is Prune for a locked folder. It removes only backups of one scope, unless that is nil.
func (f *Folder) prune(keep int, only *scope) error {
	names, err := f.Names()
	if err != nil {
		return err
	}
	// Read all manifests before removing anything: one that cannot be read may be the last of its scope, and may need any block.
	var removed []string
	kept := map[scope]int{}
	isNeeded := map[string]bool{} // has the path of each block that a manifest or the journal lists
	note := func(ranges []Range, stays bool) {
		for _, r := range ranges {
			if r.Rows > 0 {
				path := f.blockPath(r.Digest)
				isNeeded[path] = isNeeded[path] || stays
			}
		}
	}
	for _, name := range slices.Backward(names) {
		m, err := f.readManifest(name)
		if err != nil {
			return fmt.Errorf("%w; nothing was removed: move %s away first", err, filepath.Join(f.dir, name+manifestSuffix))
		}
		stays := true
		if m.Name == name && (only == nil || *only == m.scope()) {
			kept[m.scope()]++
			stays = kept[m.scope()] <= keep
		}
		if !stays {
			removed = append(removed, name)
		}
		note(m.Ranges, stays)
	}
	interrupted, err := f.readJournal()
	if err != nil {
		return err
	}
	note(interrupted, true)
	for _, name := range slices.Backward(removed) {
		if err := os.Remove(filepath.Join(f.dir, name+manifestSuffix)); err != nil {
			return fmt.Errorf("backup: %w", err)
		}
	}
	if err := syncDir(f.dir); err != nil { // the manifests must be gone before their blocks
		return err
	}
	return filepath.WalkDir(filepath.Join(f.dir, "blocks"), func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // no block was ever written
			return nil
		}
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		if needed, isListed := isNeeded[path]; needed || (!isListed && !f.isLeftover(path)) {
			return nil
		}
		return os.Remove(path)
	})
}

// partialBlock matches the end of the path under which writeFileAtomically writes a block.
var partialBlock = regexp.MustCompile(`/blocks/[0-9a-f]{2}/\.new-\d+$`)

// isLeftover reports whether a backup has written a file below blocks that nothing lists: a block is named after the digest of its rows.
func (f *Folder) isLeftover(path string) bool {
	digest, err := hex.DecodeString(filepath.Base(path))
	if err != nil || path != f.blockPath(digest) {
		return partialBlock.MatchString("/" + filepath.ToSlash(path))
	}
	b, err := os.ReadFile(path)
	if err == nil {
		_, err = archive.Unpack(b, digest)
	}
	return err == nil
}
