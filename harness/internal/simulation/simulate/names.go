package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/simulation/scenario"
)

// names are those that the code passes to rarely and to sometimes.
type names struct {
	points, states []string
	// optional are the points of shortcuts. The workloads do not reach all of them, but the sessions of package differential do.
	optional []string
}

var namingCall = regexp.MustCompile(`\b(rarely|sometimes)\("([^"]+)"\)`)

var shortcutConstant = regexp.MustCompile(`(?m)^\t\w+ +id = "(\w+)"$`)

// findNames searches the sources below the root of the repository.
func findNames(root string) (n names, err error) {
	for _, dir := range []string{"consensus", "cluster", "txn", "query", simulationDir} {
		if err = filepath.WalkDir(filepath.Join(root, dir), n.addFile); err != nil {
			return n, err
		}
	}
	n.optional = append(n.optional, scenario.AuditPoint)
	n.points = append(n.points, n.optional...)
	slices.Sort(n.points)
	n.points = slices.Compact(n.points)
	return n, nil
}

func (n *names) addFile(path string, _ fs.DirEntry, err error) error {
	if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
		return err
	}
	source, err := os.ReadFile(path)
	if filepath.Base(filepath.Dir(path)) == "shortcut" {
		for _, m := range shortcutConstant.FindAllStringSubmatch(string(source), -1) {
			n.optional = append(n.optional, scenario.SkipPrefix+m[1], scenario.ShrinkPrefix+m[1])
		}
	}
	for _, call := range namingCall.FindAllSubmatch(source, -1) {
		if string(call[1]) == "rarely" {
			n.points = append(n.points, string(call[2]))
		} else {
			n.states = append(n.states, string(call[2]))
		}
	}
	return err
}

// toReach returns what a long search must reach: the points, the rare states and the kinds of faults.
func (n *names) toReach() []string {
	list := slices.DeleteFunc(slices.Concat(n.points, n.states), func(name string) bool { return slices.Contains(n.optional, name) })
	for _, kind := range scenario.Kinds {
		list = append(list, string(kind))
	}
	slices.Sort(list)
	return slices.Compact(list)
}
