package backup

import (
	"archive/tar"
	"errors"
	"fmt"
	"sync"
	"time"
)

// A stream is the sink that writes a backup as a tar archive.
type stream struct {
	mu      sync.Mutex
	w       *tar.Writer
	written map[string]bool // guarded by mu
	modTime time.Time
}

// has always returns false: an archive has no blocks of earlier backups.
func (s *stream) has([]byte) bool { return false }

// put writes a block unless the archive has its digest already, and returns the bytes written.
func (s *stream) put(digest, data []byte) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.written[string(digest)] {
		return 0, nil
	}
	s.written[string(digest)] = true
	return int64(len(data)), s.writeFile(blockName(digest), data)
}

// writeFile appends a regular file to the tar stream.
func (s *stream) writeFile(name string, data []byte) error {
	err := s.w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Size: int64(len(data)), Mode: 0o600, ModTime: s.modTime})
	if err == nil {
		_, err = s.w.Write(data)
	}
	if err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	return nil
}

// finish writes the manifest as the last file, and closes the archive.
func (s *stream) finish(m *Manifest) error {
	b, err := m.encode()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(s.writeFile(m.Name+manifestSuffix, b), s.w.Close())
}
