package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// listFiles returns the sorted names of the files in a working tree, with slashes.
func listFiles(root string, pathspecs ...string) ([]string, error) {
	cmd := exec.Command("git", append([]string{"ls-files", "-z", "--cached", "--others", "--exclude-standard", "--"}, pathspecs...)...)
	cmd.Dir = root
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("git ls-files: %w", err)
	}
	files := strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })
	slices.Sort(files)
	// The index still has files that were deleted without git rm.
	return slices.DeleteFunc(slices.Compact(files), func(name string) bool {
		_, err := os.Lstat(filepath.Join(root, name))
		return errors.Is(err, fs.ErrNotExist)
	}), nil
}

// A hasher hashes lists of files, and reads each file once.
type hasher struct {
	root  string
	lines map[string]string // by file: its name, mode and hash
}

func newHasher(root string) *hasher { return &hasher{root: root, lines: map[string]string{}} }

func (h *hasher) hash(files []string) (string, error) {
	sum := sha256.New()
	for _, name := range files {
		if h.lines[name] == "" {
			mode, content, err := readFile(filepath.Join(h.root, name))
			if err != nil {
				return "", err
			}
			h.lines[name] = fmt.Sprintf("%q %v %x", name, mode, sha256.Sum256(content))
		}
		fmt.Fprintln(sum, h.lines[name])
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16]), nil
}

// readFile returns what git would store of a file.
func readFile(file string) (mode fs.FileMode, content []byte, err error) {
	info, err := os.Lstat(file)
	if err != nil {
		return 0, nil, err
	}
	switch mode = info.Mode(); {
	case mode&fs.ModeSymlink != 0:
		target, err := os.Readlink(file)
		return fs.ModeSymlink, []byte(target), err
	case mode.IsDir(): // another repository, such as a worktree that an interrupted gate has left
		return fs.ModeDir, nil, nil
	}
	content, err = os.ReadFile(file)
	return mode & 0o100, content, err
}
