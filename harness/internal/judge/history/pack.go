package history

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

// Pack moves the runs before a time to compressed files, one for each month, and returns their
// number. Damaged files stay where they are.
func (s *Store) Pack(before time.Time) (packed int, err error) {
	all, _, err := s.list()
	if err != nil {
		return 0, err
	}
	limit := before.UTC().Format(timeForm)
	all = slices.DeleteFunc(all, func(k runLocation) bool { return k.entry != "" || k.id >= limit })
	for len(all) > 0 {
		month := all[0].id[:6]
		n := slices.IndexFunc(all, func(k runLocation) bool { return k.id[:6] != month })
		if n < 0 {
			n = len(all)
		}
		k, err := s.packMonth(month[:4]+"-"+month[4:], all[:n])
		if packed += k; err != nil {
			return packed, err
		}
		all = all[n:]
	}
	return packed, nil
}

// packMonth writes the runs of a month to one zip file, and removes each run's own file after it has verified the
// copy. It skips damaged runs, and returns the number of packed ones.
func (s *Store) packMonth(month string, all []runLocation) (int, error) {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	content := map[string][]byte{}
	for _, k := range all {
		file, err := s.read(k)
		if err == nil {
			_, _, err = decode(k.id, file)
		}
		if err != nil {
			continue // Load reports it
		}
		w, err := z.Create(k.id + ".txt")
		if err == nil {
			_, err = w.Write(file)
		}
		if err != nil {
			return 0, fmt.Errorf("history: pack %s: %w", month, err)
		}
		content[k.id] = file
	}
	if err := z.Close(); err != nil {
		return 0, fmt.Errorf("history: pack %s: %w", month, err)
	}
	if len(content) == 0 {
		return 0, nil
	}
	path := filepath.Join(s.dir, packsDir, month+"-"+checksum(b.Bytes())[:12]+".zip")
	if err := writeAtomically(path, b.Bytes()); err != nil {
		return 0, err
	}
	// The folder of the packs may be new itself.
	if err := wholefile.SyncDir(s.dir); err != nil {
		return 0, fmt.Errorf("history: %w", err)
	}
	packed := 0
	for _, k := range all {
		want, ok := content[k.id]
		if !ok {
			continue
		}
		got, err := readPackEntry(runLocation{file: path, entry: k.id + ".txt"})
		if err == nil && !bytes.Equal(got, want) {
			err = errors.New("other bytes: expected those of the file, which is kept")
		}
		if err != nil {
			return packed, fmt.Errorf("history: %s/%s.txt: %w", path, k.id, err)
		}
		// Another process that packs may have removed it.
		if err := os.Remove(k.file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return packed, fmt.Errorf("history: %w", err)
		}
		packed++
	}
	return packed, nil
}
