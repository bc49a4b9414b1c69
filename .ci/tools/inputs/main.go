// Command inputs tells which files of a repository a check depends on:
//
//	inputs DIRECTORY files PATHSPEC...     prints one hash of the files that git selects
//	inputs DIRECTORY programs PACKAGE...   prints each package after the hash of all that its build reads
//	inputs DIRECTORY tests PACKAGE...      likewise for its tests
//	inputs DIRECTORY affected FILE...      prints the packages whose tests read one of the files, which may have been deleted
//
// It reads the working tree, with the untracked files that git does not ignore. A hash covers the names, the contents and the
// executable bits. Packages are written as for the go command, such as ./txn/hlc, without patterns.
//
// Where in doubt, a file counts. See [tree.testInputs] for the rules.
package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "inputs: expected DIRECTORY files|programs|tests|affected ARGUMENT...")
		os.Exit(2)
	}
	if err := run(os.Stdout, os.Args[1], os.Args[2], os.Args[3:]); err != nil {
		fmt.Fprintln(os.Stderr, "inputs:", err)
		os.Exit(2)
	}
}

func run(w io.Writer, root, command string, args []string) error {
	switch command {
	case "files":
		return printFiles(w, root, args)
	case "programs":
		return printPackages(w, root, args, (*tree).buildInputs)
	case "tests":
		return printPackages(w, root, args, (*tree).testInputs)
	case "affected":
		return printAffected(w, root, args)
	}
	return fmt.Errorf("command %q: expected files, programs, tests or affected", command)
}

func printFiles(w io.Writer, root string, pathspecs []string) error {
	files, err := listFiles(root, pathspecs...)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return fmt.Errorf("no file matches %q", pathspecs) // its hash would never change
	}
	sum, err := newHasher(root).hash(files)
	fmt.Fprintln(w, sum)
	return err
}

func printPackages(w io.Writer, root string, packages []string, inputsOf func(*tree, string) *selection) error {
	t, err := readTree(root)
	if err != nil {
		return err
	}
	h := newHasher(root)
	for _, name := range packages {
		dir := path.Clean(name)
		if t.packages[dir] == nil {
			return fmt.Errorf("there is no package %s", name)
		}
		inputs := inputsOf(t, dir)
		sum, err := h.hash(slices.DeleteFunc(slices.Clone(t.files), func(file string) bool { return !inputs.has(file) }))
		if err != nil {
			return err
		}
		fmt.Fprintln(w, sum, name)
	}
	return nil
}

func printAffected(w io.Writer, root string, files []string) error {
	t, err := readTree(root)
	if err != nil {
		return err
	}
	for _, dir := range slices.Sorted(maps.Keys(t.packages)) {
		if inTestdata(dir) || !slices.ContainsFunc(files, t.testInputs(dir).has) {
			continue
		}
		if dir != "." {
			dir = "./" + dir
		}
		fmt.Fprintln(w, dir)
	}
	return nil
}
