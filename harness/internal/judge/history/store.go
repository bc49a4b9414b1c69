package history

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// The folders of a store.
const (
	runsDir        = "runs"
	packsDir       = "packs"
	annotationsDir = "annotations"
)

// A Store is a folder of results.
type Store struct{ dir string }

// Create creates the folder of a store, if it does not exist.
func Create(dir string) (*Store, error) {
	s := &Store{dir}
	if err := os.MkdirAll(filepath.Join(dir, runsDir), 0o777); err != nil {
		return nil, fmt.Errorf("history: %w", err)
	}
	// Git must not change line ends, as the checksums cover them.
	attributes := filepath.Join(dir, ".gitattributes")
	if _, err := os.Stat(attributes); errors.Is(err, fs.ErrNotExist) {
		if err := writeAtomically(attributes, []byte("* -text\n")); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Open opens an existing store.
func Open(dir string) (*Store, error) {
	for _, part := range []string{runsDir, packsDir} {
		if info, err := os.Stat(filepath.Join(dir, part)); err == nil && info.IsDir() {
			return &Store{dir}, nil
		}
	}
	return nil, fmt.Errorf("history: %s: no directory %s in it: expected a directory of results", dir, runsDir)
}

// Add stores a text with its description, and returns the run's ID. If the store already has the
// same text of the same commit, added is false, and id is that of the existing run. A truncated
// file does not count, and is written again.
func (s *Store) Add(r Run, text []byte) (id string, added bool, err error) {
	return s.Adder().Add(r, text)
}

// A Stored is a run with its results.
type Stored struct {
	Run
	Results *results.Set
}

// Load reads the latest runs, at most last, in the order of time. It reports damaged files as problems and reads the
// others. An error means that the folder cannot be read.
func (s *Store) Load(last int) ([]Stored, []results.Problem, error) {
	all, problems, err := s.list()
	if err != nil {
		return nil, nil, err
	}
	var list []Stored
	for _, k := range all[max(0, len(all)-last):] {
		r, text, err := s.readRun(k)
		if err != nil {
			problems = append(problems, results.Problem{Kind: results.Unreadable, File: k.path(), Text: err.Error()})
			continue
		}
		list = append(list, Stored{*r, results.Read(k.path(), strings.NewReader(string(text)))})
	}
	return list, problems, nil
}

// A runLocation is the location of a run: a file, or an entry of a pack.
type runLocation struct{ id, file, entry string }

// path returns the run's file, followed by "/" and the entry if the run is in a pack.
func (k runLocation) path() string {
	if k.entry == "" {
		return k.file
	}
	return k.file + "/" + k.entry
}

// list returns all runs by time, and the files that are no runs. It lists files before packs: a
// file that is packed meanwhile is then found in its pack.
func (s *Store) list() ([]runLocation, []results.Problem, error) {
	var problems []results.Problem
	found := map[string]runLocation{}
	note := func(k runLocation, name string) {
		id, ok := strings.CutSuffix(name, ".txt")
		switch {
		case ok && idForm.MatchString(id):
			if _, twice := found[id]; !twice {
				k.id = id
				found[id] = k
			}
		case !strings.HasSuffix(name, wholefile.Temporary):
			problems = append(problems, results.Problem{Kind: results.Unreadable, File: k.path(), Text: "expected the file of a run, with its time and checksum for a name"})
		}
	}
	files, err := readFolder(filepath.Join(s.dir, runsDir))
	if err != nil {
		return nil, nil, err
	}
	for _, name := range files {
		note(runLocation{file: filepath.Join(s.dir, runsDir, name)}, name)
	}
	packs, err := readFolder(filepath.Join(s.dir, packsDir))
	if err != nil {
		return nil, nil, err
	}
	for _, name := range packs {
		if !strings.HasSuffix(name, ".zip") {
			continue
		}
		path := filepath.Join(s.dir, packsDir, name)
		z, err := zip.OpenReader(path)
		if err != nil {
			problems = append(problems, results.Problem{Kind: results.Unreadable, File: path, Text: fmt.Sprintf("%v: expected a pack of runs", err)})
			continue
		}
		for _, f := range z.File {
			note(runLocation{file: path, entry: f.Name}, f.Name)
		}
		_ = z.Close()
	}
	all := make([]runLocation, 0, len(found))
	for _, k := range found {
		all = append(all, k)
	}
	slices.SortFunc(all, func(a, b runLocation) int { return cmp.Compare(a.id, b.id) })
	return all, problems, nil
}

// readFolder returns the names in a folder, none if it does not exist.
func readFolder(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("history: %w", err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, nil
}

// readRun reads a run and its text.
func (s *Store) readRun(k runLocation) (*Run, []byte, error) {
	file, err := s.read(k)
	if err != nil {
		return nil, nil, err
	}
	return decode(k.id, file)
}

// read returns the content of a run's file.
func (s *Store) read(k runLocation) ([]byte, error) {
	if k.entry != "" {
		return readPackEntry(k)
	}
	f, err := os.Open(k.file)
	if errors.Is(err, fs.ErrNotExist) {
		// It has been packed since the list was made.
		all, _, err := s.list()
		if i := slices.IndexFunc(all, func(x runLocation) bool { return x.id == k.id && x.entry != "" }); err == nil && i >= 0 {
			return readPackEntry(all[i])
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: expected the file of a run", err)
	}
	defer f.Close()
	return readBounded(f)
}

// readPackEntry returns the content of a run's file in a pack.
func readPackEntry(k runLocation) ([]byte, error) {
	z, err := zip.OpenReader(k.file)
	if err != nil {
		return nil, fmt.Errorf("%w: expected a pack of runs", err)
	}
	defer z.Close()
	f, err := z.Open(k.entry)
	if err != nil {
		return nil, fmt.Errorf("%w: expected the file of a run", err)
	}
	defer f.Close()
	return readBounded(f)
}

// maxFile allows for the largest text that package results reads, and its header.
const maxFile = results.MaxFileBytes + 1<<20

// readBounded reads all of r. It returns an error if there are more than maxFile bytes.
func readBounded(r io.Reader) ([]byte, error) {
	file, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if err != nil {
		return nil, fmt.Errorf("%w: expected the file of a run", err)
	}
	if len(file) > maxFile {
		return nil, fmt.Errorf("larger than %d MiB: expected the file of a run", maxFile>>20)
	}
	return file, nil
}

// writeAtomically writes a file atomically and durably, and creates its folder.
func writeAtomically(path string, content []byte) error {
	err := os.MkdirAll(filepath.Dir(path), 0o777)
	if err == nil {
		err = wholefile.Write(path, func(w io.Writer) error {
			_, err := w.Write(content)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("history: %w", err)
	}
	return nil
}
