// Command compat lists the incompatible changes that would break a program, a script or a page
// written for an earlier version:
//
//	compat OLD NEW EXCEPTIONS
//
// OLD and NEW are folders with both versions. It compares the exported identifiers of all packages
// that others can import, by golang.org/x/exp/apidiff, and what can be read of flags, environment
// variables, HTTP routes and names of benchmarks. A line of EXCEPTIONS is a message of this program,
// then " # ", then the reason why that is right; one that excuses nothing is an error too.
package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "compat: expected OLD NEW EXCEPTIONS")
		os.Exit(2)
	}
	missing, err := compare(os.Args[1], os.Args[2])
	if err == nil {
		missing, err = excuse(missing, os.Args[3])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(2)
	}
	if len(missing) > 0 {
		fmt.Printf("users of the released version would miss:\n%s\n", strings.Join(missing, "\n"))
		os.Exit(1)
	}
}

// compare returns the incompatible changes between the modules in two folders, sorted: those of the exported API, and
// removed flags, variables, routes and benchmarks.
func compare(before, after string) ([]string, error) {
	was, err := load(before)
	if err != nil {
		return nil, err
	}
	is, err := load(after)
	if err != nil {
		return nil, err
	}
	var missing []string
	for _, c := range apidiff.ModuleChanges(was, is).Changes {
		if !c.Compatible {
			missing = append(missing, c.Message)
		}
	}
	had, err := surface(before)
	if err != nil {
		return nil, err
	}
	has, err := surface(after)
	if err != nil {
		return nil, err
	}
	for _, line := range had {
		if _, found := slices.BinarySearch(has, line); !found {
			missing = append(missing, line+": removed")
		}
	}
	slices.Sort(missing)
	return missing, nil
}

// load returns the packages of a module that others can import.
func load(dir string) (*apidiff.Module, error) {
	// From the sources, which compiles nothing; without cgo, which would.
	found, err := packages.Load(&packages.Config{
		Mode: packages.LoadAllSyntax | packages.NeedModule, Dir: dir, Env: append(os.Environ(), "CGO_ENABLED=0"),
	}, "./...")
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(found) > 0 || len(found) == 0 {
		return nil, fmt.Errorf("%s: %d packages, some of which are broken", dir, len(found))
	}
	m := &apidiff.Module{Path: found[0].Module.Path}
	for _, p := range found {
		if p.Name != "main" && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			m.Packages = append(m.Packages, p.Types)
		}
	}
	return m, nil
}

// excuse removes from missing the messages that the file of exceptions lists. It returns an error for an exception
// that has no reason or matches no message.
func excuse(missing []string, file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		message, reason, ok := strings.Cut(line, " # ")
		if !ok || strings.TrimSpace(reason) == "" {
			return nil, fmt.Errorf("%s: %q: expected a message, \" # \" and a reason", file, line)
		}
		i := slices.Index(missing, strings.TrimSpace(message))
		if i < 0 {
			return nil, fmt.Errorf("%s: %q excuses nothing: remove it", file, message)
		}
		missing = slices.Delete(missing, i, i+1)
	}
	return missing, nil
}
