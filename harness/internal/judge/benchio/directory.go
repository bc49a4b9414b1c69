package benchio

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// FindModule returns the directory of the module around the working directory.
func FindModule() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("not inside a module")
		}
		dir = parent
	}
}

// IgnoreFile is the file by which git ignores a directory.
const IgnoreFile = ".gitignore"

// CreateIgnoredDirectory creates a directory that git ignores. created is its topmost directory that did not exist, "" if all
// existed.
func CreateIgnoredDirectory(dir string) (created string, err error) {
	for parent := dir; !Exists(parent); parent = filepath.Dir(parent) {
		created = parent
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", err
	}
	ignore := filepath.Join(dir, IgnoreFile)
	if Exists(ignore) {
		return created, nil
	}
	return created, os.WriteFile(ignore, []byte("*\n"), 0o666)
}

// Exists reports whether there is a file or a directory.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// FindBaselines returns testdata/baselines of the module around the working directory.
func FindBaselines() (string, error) {
	root, err := FindModule()
	if err != nil {
		return "", fmt.Errorf("--baselines: %w: expected a file or directory of baselines", err)
	}
	dir := filepath.Join(root, "testdata", "baselines")
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return dir, fmt.Errorf("there is no %s: check compares results with expectations that you write; compare and gate need none", dir)
	}
	return dir, nil
}

// RelativePath returns a path relative to the working directory if it is below that.
func RelativePath(dir string) string {
	here, err := os.Getwd()
	if err != nil {
		return dir
	}
	if below, err := filepath.Rel(here, dir); err == nil && filepath.IsLocal(below) {
		return below
	}
	return dir
}
