package overlay

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// UndoneVariable is the environment variable with the names of the past fixes to undo, separated by commas. So one program serves for all of them.
const UndoneVariable = "PHANTOM_UNDONE"

// undoneSource is the format of the file that each changed package gets.
const undoneSource = `package %s

import ("os"; "slices"; "strings")

var undoneFixes = strings.Split(os.Getenv(%q), ",")

func undone(name string) bool { return slices.Contains(undoneFixes, name) }
`

// A pastFix is a fix of a fault that the simulator must be able to find.
type pastFix struct {
	name string
	// undo has the edits that bring the fault back, by file. In their texts UNDONE is true if this fix is undone.
	undo map[string][]edit
}

// Fixes returns the names of the past fixes that can be undone.
func Fixes() (names []string) {
	for _, f := range pastFixes {
		names = append(names, f.name)
	}
	return names
}

// addUndoable adds the changed and the new files of the repository to sources, by their absolute paths.
func addUndoable(sources map[string][]byte, root string) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	byFile := map[string][]edit{}
	for _, f := range pastFixes {
		for name, list := range f.undo {
			for _, e := range list {
				e.text = strings.ReplaceAll(e.text, "UNDONE", fmt.Sprintf("undone(%q)", f.name))
				byFile[name] = append(byFile[name], e)
			}
		}
	}
	for name, list := range byFile {
		path := filepath.Join(root, filepath.FromSlash(name))
		text, err := os.ReadFile(path)
		if err == nil {
			sources[path], err = apply(text, list)
		}
		if err != nil {
			return fmt.Errorf("cannot undo a past fix in %s; adapt overlay/pastfixes.go: %w", name, err)
		}
		dir := filepath.Dir(path)
		sources[filepath.Join(dir, "undone.go")] = fmt.Appendf(nil, undoneSource, filepath.Base(dir), UndoneVariable)
	}
	return nil
}
