package overlay

import (
	"embed"
	"encoding/json"
	"fmt"
	"go/version"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// knownVersions are the releases of Go for whose runtimes the edits are written.
var knownVersions = []string{"go1.27"}

// added has the new files of the standard library, each named after its package.
//
//go:embed added
var added embed.FS

// A Toolchain is an installation of Go, as go env -json describes it.
type Toolchain struct {
	Root        string `json:"GOROOT"`
	Version     string `json:"GOVERSION"`
	ModuleCache string `json:"GOMODCACHE"`
}

// Write writes the overlay for a toolchain into a directory, and returns the path for go build -overlay. With undoable
// it also changes the repository, whose root is the working directory, so that UndoneVariable can undo a past fix.
func Write(t Toolchain, dir string, undoable bool) (string, error) {
	if err := t.check(); err != nil {
		return "", err
	}
	sources, err := t.sources()
	if err == nil && undoable {
		err = addUndoable(sources, ".")
	}
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for i, path := range slices.Sorted(maps.Keys(sources)) {
		replace[path] = filepath.Join(dir, fmt.Sprintf("%d_%s.txt", i, filepath.Base(path)))
		if err := os.WriteFile(replace[path], sources[path], 0o600); err != nil {
			return "", err
		}
	}
	b, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, b, 0o600)
}

func (t Toolchain) check() error {
	release, _, _ := strings.Cut(t.Version, " ")
	if !slices.Contains(knownVersions, version.Lang(release)) {
		return fmt.Errorf("the simulator knows the runtime of %s, not that of %s: use such a toolchain, or adapt the edits of package overlay", strings.Join(knownVersions, " and "), t.Version)
	}
	if t.ModuleCache != "" && strings.HasPrefix(t.Root, t.ModuleCache+string(filepath.Separator)) {
		return fmt.Errorf("the go command accepts no overlay for the toolchain that it has downloaded to %s: install Go %s elsewhere", t.Root, t.Version)
	}
	return nil
}

func (t Toolchain) path(name string) string {
	return filepath.Join(t.Root, "src", filepath.FromSlash(name))
}

// sources returns the changed and the new files, by their paths.
func (t Toolchain) sources() (map[string][]byte, error) {
	all := map[string][]byte{}
	for name, list := range edits {
		text, err := os.ReadFile(t.path(name))
		if err == nil {
			all[t.path(name)], err = apply(text, list)
		}
		if err != nil {
			return nil, fmt.Errorf("%s of %s is not as the simulator expects it: %w", name, t.Version, err)
		}
	}
	files, err := fs.ReadDir(added, "added")
	for i := 0; err == nil && i < len(files); i++ {
		pkg := strings.ReplaceAll(strings.TrimSuffix(files[i].Name(), ".go.txt"), "_", "/")
		all[t.path(pkg+"/seeded.go")], err = added.ReadFile("added/" + files[i].Name())
	}
	return all, err
}
