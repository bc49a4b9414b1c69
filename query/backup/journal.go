package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// journalName is the journal's file, which only exists during a backup and after an interrupted one.
const journalName = "unfinished"

// A journal lists the ranges that a backup has stored so far, one per line. Those of earlier
// interrupted backups come first, followed by an empty line.
type journal struct {
	mu   sync.Mutex
	file *os.File
}

// openJournal starts a new journal with the ranges of interrupted backups.
func (f *Folder) openJournal(interrupted []Range) (*journal, error) {
	var b []byte
	for _, r := range interrupted {
		line, err := json.Marshal(&r)
		if err != nil {
			return nil, err
		}
		b = append(append(b, line...), '\n')
	}
	name := filepath.Join(f.dir, journalName)
	if err := writeFileAtomically(name, append(b, '\n')); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	return &journal{file: file}, nil
}

// add appends a stored range to the journal. It does not sync the file.
func (j *journal) add(r Range) error {
	b, err := json.Marshal(&r)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, err = j.file.Write(append(b, '\n')); err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	return nil
}

func (j *journal) close() error { return j.file.Close() }

func (f *Folder) removeJournal() error { return os.Remove(filepath.Join(f.dir, journalName)) }

// readJournal returns the ranges that interrupted backups have stored.
func (f *Folder) readJournal() ([]Range, error) {
	b, err := os.ReadFile(filepath.Join(f.dir, journalName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	var list []Range
	for run := range bytes.SplitSeq(b, []byte("\n\n")) {
		var some []Range
		for line := range bytes.Lines(run) {
			var r Range
			if json.Unmarshal(line, &r) == nil { // the last line can be incomplete
				some = append(some, r)
			}
		}
		slices.SortFunc(some, compareStarts)
		list = overlay(list, some)
	}
	return list, nil
}

func compareStarts(a, b Range) int { return bytes.Compare(a.Start, b.Start) }

// overlay returns the ranges of over, and those of list that overlap none of them. Both lists and the result are
// sorted.
func overlay(list, over []Range) (out []Range) {
	for i := 0; len(list) > 0 || i < len(over); {
		switch {
		case i < len(over) && len(list) > 0 && overlaps(list[0].Span, over[i].Span):
			list = list[1:]
		case i == len(over) || len(list) > 0 && compareStarts(list[0], over[i]) < 0:
			out, list = append(out, list[0]), list[1:]
		default:
			out, i = append(out, over[i]), i+1
		}
	}
	return out
}
