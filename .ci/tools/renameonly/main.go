// Command renameonly checks that commits change only identifiers, comments and the place of
// declarations, as those in .git-blame-ignore-revs should:
//
//	go run -C .ci/tools ./renameonly COMMIT...
//
// It compares the top-level declarations of the Go files that a commit changes, before and after,
// as syntax trees without names and comments. It prints each declaration without a counterpart, and
// then exits with status 1. Literals count, because strings may reach the wire or the disk.
// Imports and other files than Go's do not. It does not resolve names, so it cannot detect that a
// commit replaces one identifier with another that exists already.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: renameonly COMMIT...")
		os.Exit(2)
	}
	status := 0
	for _, commit := range os.Args[1:] {
		changes, err := check(commit)
		if err != nil {
			fmt.Fprintln(os.Stderr, "renameonly:", err)
			os.Exit(2)
		}
		for _, change := range changes {
			fmt.Printf("%s: %s\n", commit, change)
			status = 1
		}
	}
	os.Exit(status)
}

// check returns the positions of the declarations that a commit adds, removes or changes.
func check(commit string) ([]string, error) {
	before, err := changedDeclarations(commit+"^", commit)
	if err != nil {
		return nil, err
	}
	after, err := changedDeclarations(commit, commit+"^")
	if err != nil {
		return nil, err
	}
	return slices.Concat(before.missingIn(after, "removed or changed"), after.missingIn(before, "added or changed")), nil
}

// declarations maps the shape of a declaration to the positions that have it.
type declarations map[string][]string

// changedDeclarations parses the Go files of a revision that differ from those of another one.
func changedDeclarations(revision, other string) (declarations, error) {
	names, err := git("diff", "--name-only", "-z", "--no-renames", "--no-relative", "--diff-filter=d", other, revision, "--")
	if err != nil {
		return nil, err
	}
	all := declarations{}
	for name := range strings.SplitSeq(names, "\x00") {
		if !strings.HasSuffix(name, ".go") {
			continue
		}
		source, err := git("show", revision+":"+name)
		if err != nil {
			return nil, err
		}
		if err := all.add(name, source); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func git(args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return string(out), nil
}

// add adds the declarations of a file.
func (d declarations) add(name, source string) error {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	for _, decl := range file.Decls {
		if g, ok := decl.(*ast.GenDecl); ok && g.Tok == token.IMPORT {
			continue
		}
		key := shape(decl)
		d[key] = append(d[key], files.Position(decl.Pos()).String())
	}
	return nil
}

// missingIn lists the positions of the shapes that d has more often than other.
func (d declarations) missingIn(other declarations, what string) (list []string) {
	for key, positions := range d {
		if len(positions) > len(other[key]) {
			list = append(list, strings.Join(positions, " or ")+": "+what)
		}
	}
	slices.Sort(list)
	return list
}

// shape encodes a syntax tree without names and positions.
func shape(root ast.Node) string {
	var b strings.Builder
	ast.Inspect(root, func(n ast.Node) bool {
		if n == nil {
			b.WriteByte(')')
		} else {
			fmt.Fprintf(&b, "(%T %v", n, attributes(n))
		}
		return true
	})
	return b.String()
}

// attributes returns the meaning of a node that its type and its children do not show.
func attributes(n ast.Node) any {
	switch n := n.(type) {
	case *ast.Ident:
		if slices.Contains([]string{"true", "false", "nil", "iota"}, n.Name) {
			return n.Name
		}
	case *ast.BasicLit:
		return n.Value
	case *ast.BinaryExpr:
		return n.Op
	case *ast.UnaryExpr:
		return n.Op
	case *ast.AssignStmt:
		return []any{n.Tok, len(n.Lhs)}
	case *ast.IncDecStmt:
		return n.Tok
	case *ast.BranchStmt:
		return n.Tok
	case *ast.RangeStmt:
		return n.Tok
	case *ast.ForStmt:
		return []bool{n.Init != nil, n.Post != nil}
	case *ast.GenDecl:
		return n.Tok
	case *ast.ChanType:
		return n.Dir
	case *ast.CallExpr:
		return n.Ellipsis.IsValid()
	case *ast.TypeSpec:
		return n.Assign.IsValid()
	case *ast.ValueSpec:
		return []int{len(n.Names), len(n.Values)}
	case *ast.SliceExpr:
		return []bool{n.Low != nil, n.High != nil}
	}
	return nil
}
