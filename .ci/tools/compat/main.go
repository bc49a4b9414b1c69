// Command compat lists the incompatible changes that would break a program, a script or a page
// written for a release, and the additions to the API that are not recorded:
//
//	compat NEW EXCEPTIONS ADDITIONS VERSION=OLD...
//
// NEW and each OLD are directories with a version of the module. It compares the exported identifiers of all packages
// that others can import, by golang.org/x/exp/apidiff, and what can be read of flags, environment
// variables, HTTP routes and names of benchmarks. It follows aliases: a type may move to another package, even an
// internal one, if an alias keeps its name and its fields and methods stay compatible. An OLD must never change: its API is kept in OLD.api.
//
// EXCEPTIONS has a section for each release that needs one, which begins with a line such as "[0.1.0]". Each line of a
// section is a message of this program, then " # ", then the reason why no program breaks. It applies to that release
// only, and is an error if it excuses nothing.
//
// ADDITIONS lists each exported name, field and method that the last OLD lacks, one per line. A missing line is an error,
// and so is a line that names no addition.
package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"

	"github.com/phantomdb/phantomdb/.ci/tools/sources"
)

func main() {
	if len(os.Args) < 5 {
		fmt.Fprintln(os.Stderr, "compat: expected NEW EXCEPTIONS ADDITIONS VERSION=OLD...")
		os.Exit(2)
	}
	broken, err := run(os.Stdout, os.Args[1], os.Args[2], os.Args[3], os.Args[4:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(2)
	}
	if broken {
		os.Exit(1)
	}
}

// run compares the module in dir with each release, given as VERSION=DIRECTORY. It prints the result of each, and
// reports whether a change has no exception, or the additions since the last release differ from their list.
func run(w io.Writer, dir, exceptionsFile, additionsFile string, releases []string) (broken bool, err error) {
	var versions, dirs []string
	for _, r := range releases {
		version, old, ok := strings.Cut(r, "=")
		if !ok {
			return false, fmt.Errorf("%q: expected VERSION=DIRECTORY", r)
		}
		versions, dirs = append(versions, version), append(dirs, old)
	}
	exceptions, err := readExceptions(exceptionsFile, versions)
	if err != nil {
		return false, err
	}
	additions, err := readAdditions(additionsFile)
	if err != nil {
		return false, err
	}
	current, err := loadAPI(dir)
	if err != nil {
		return false, err
	}
	report := func(lines []string, format string, args ...any) {
		if len(lines) > 0 {
			broken = true
			fmt.Fprintf(w, "%s:\n%s\n", fmt.Sprintf(format, args...), strings.Join(lines, "\n"))
		}
	}
	for i, version := range versions {
		old, err := loadRelease(dirs[i])
		if err != nil {
			return false, err
		}
		changes, err := excuse(incompatibleChanges(old, current), exceptions[version])
		if err != nil {
			return false, fmt.Errorf("%s: [%s]: %w", exceptionsFile, version, err)
		}
		if len(changes) == 0 {
			fmt.Fprintf(w, "compatible with %s\n", version)
		}
		report(changes, "users of %s would miss", version)
		if i == len(versions)-1 {
			unrecorded, stale := checkAdditions(old, current, additions)
			report(unrecorded, "new since %s; unexport them, or record them in %s", version, additionsFile)
			report(stale, "not new since %s, or repeated; remove them from %s", version, additionsFile)
		}
	}
	return broken, nil
}

// An api is what users can rely on in one version of the module.
type api struct {
	module *apidiff.Module
	names  []string // see surface
}

// incompatibleChanges returns the changes of the exported identifiers, and removed flags, variables, routes and
// benchmarks, sorted.
func incompatibleChanges(old, current *api) (changes []string) {
	defer followAliases(old, current)()
	for _, c := range apidiff.ModuleChanges(old.module, current.module).Changes {
		if !c.Compatible && !onlyMovesInternalTypes(c.Message) {
			changes = append(changes, c.Message)
		}
	}
	for _, name := range old.names {
		if _, found := slices.BinarySearch(current.names, name); !found {
			changes = append(changes, name+": removed")
		}
	}
	slices.Sort(changes)
	return changes
}

// loadAPI reads the API of the module in a directory.
func loadAPI(dir string) (*api, error) {
	all, err := sources.Load(sources.Options{Dir: dir}, "./...")
	if err != nil {
		return nil, err
	}
	a := &api{module: &apidiff.Module{Path: all[0].Module.Path}}
	for _, p := range all {
		if p.Name != "main" && !isInternal(p.PkgPath) {
			a.module.Packages = append(a.module.Packages, p.Types)
		}
	}
	a.names, err = surface(dir)
	return a, err
}
