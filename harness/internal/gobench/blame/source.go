package blame

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/gobench/instructions"
)

// A Version is one side's sources.
type Version struct {
	Dir, Module string
	// Root is the directory of the module as the binary records it, unless it was built with -trimpath.
	Root string
	// Checksums are those of the binary's source files, by their names in the module.
	Checksums map[string]string

	files map[string][]*declaration // by name in the module
}

// A declaration is a function, a type, a variable or a constant of a package, or a whole file that is not Go.
type declaration struct {
	pkg, name, file string
	firstLine       int
	lines           []string // their tokens, each followed by a blank
	usesChange      *bool    // nil until isUsedBy knows
}

func (d *declaration) text(line int) string { return d.lines[line-d.firstLine] }

// at returns the declaration that has a line, nil if that is not in the module.
func (v *Version) at(l instructions.Line) *declaration {
	for _, prefix := range []string{v.Module, v.Dir, v.Root} {
		name, ok := strings.CutPrefix(l.File, filepath.ToSlash(prefix)+"/")
		if !ok || v.Checksums[name] == "" || strings.HasPrefix(name, "vendor/") {
			continue
		}
		for _, d := range v.declarations(name) {
			if d.firstLine <= l.Number && l.Number < d.firstLine+len(d.lines) {
				return d
			}
		}
	}
	return nil
}

// declarations returns those of a file, none if it cannot be read.
func (v *Version) declarations(name string) []*declaration {
	list, ok := v.files[name]
	if ok {
		return list
	}
	switch source, err := v.read(name); {
	case err != nil:
	case path.Ext(name) == ".go":
		list = parseDeclarations(name, source)
	default:
		list = []*declaration{{name: name, file: name, firstLine: 1, lines: strings.Split(string(source), "\n")}}
	}
	if v.files == nil {
		v.files = map[string][]*declaration{}
	}
	v.files[name] = list
	return list
}

// read reads a file of Go or assembly. The sources of a binary also include test data, which can be large.
func (v *Version) read(name string) ([]byte, error) {
	if ext := path.Ext(name); ext != ".go" && ext != ".s" {
		return nil, os.ErrInvalid
	}
	return os.ReadFile(filepath.Join(v.Dir, filepath.FromSlash(name)))
}

func parseDeclarations(name string, source []byte) (list []*declaration) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil
	}
	positions := set.File(file.Pos())
	lineOf := func(p token.Pos) int { return positions.PositionFor(p, false).Line }
	lines := make([]string, positions.LineCount()+1)
	var s scanner.Scanner
	s.Init(positions, source, nil, 0)
	for at, kind, text := s.Scan(); kind != token.EOF; at, kind, text = s.Scan() {
		if kind != token.SEMICOLON {
			lines[lineOf(at)] += cmp.Or(text, kind.String()) + " "
		}
	}
	pkg := path.Dir(name)
	if pkg == "." {
		pkg = file.Name.Name
	}
	add := func(own string, n ast.Node) {
		list = append(list, &declaration{pkg: pkg, name: pkg + "." + own, file: name, firstLine: lineOf(n.Pos()), lines: lines[lineOf(n.Pos()) : lineOf(n.End())+1]})
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			add(receiverOf(n)+n.Name.Name, n)
		case *ast.ValueSpec:
			add(n.Names[0].Name, n)
		case *ast.TypeSpec:
			add(n.Name.Name, n)
		default:
			return true
		}
		return false
	})
	return list
}

// receiverOf returns what precedes the name of a function in a profile: "(*T).", "T." or nothing.
func receiverOf(f *ast.FuncDecl) string {
	if f.Recv.NumFields() == 0 {
		return ""
	}
	format := "%s."
	for n := range ast.Preorder(f.Recv.List[0].Type) { // package go/types could print it, but takes seconds to compile
		switch n := n.(type) {
		case *ast.StarExpr:
			format = "(*%s)."
		case *ast.Ident:
			return fmt.Sprintf(format, n.Name)
		}
	}
	return ""
}

// A difference has the declarations that differ between two versions, by name. It counts how many more lines with a text the head has.
type difference map[string]map[string]int

func differenceOf(versions [2]*Version) difference {
	diff, texts := difference{}, [2]map[string]string{{}, {}}
	for side, v := range versions {
		for name, sum := range v.Checksums {
			if sum == versions[1-side].Checksums[name] {
				continue
			}
			for _, d := range v.declarations(name) {
				texts[side][d.name] += strings.Join(d.lines, "")
				if diff[d.name] == nil {
					diff[d.name] = map[string]int{}
				}
				for _, text := range d.lines {
					diff[d.name][text] += 2*side - 1
				}
			}
		}
	}
	for name := range diff {
		if texts[0][name] == texts[1][name] {
			delete(diff, name)
		}
	}
	return diff
}

func (diff difference) has(d *declaration) bool { return d != nil && diff[d.name] != nil }

// isNew reports whether the head has added or changed a line.
func (diff difference) isNew(d *declaration, line int) bool {
	return d.text(line) != "" && diff[d.name][d.text(line)] > 0
}

// isUsedBy reports whether a declaration has the name of another one of its package that differs, such as a constant.
func (diff difference) isUsedBy(d *declaration) bool {
	if d != nil && d.usesChange == nil {
		d.usesChange = new(slices.ContainsFunc(strings.Fields(strings.Join(d.lines, "")), func(word string) bool { return diff[d.pkg+"."+word] != nil }))
	}
	return d != nil && *d.usesChange
}
