package main

import (
	"go/ast"
	"go/types"
	"slices"
)

// A flagDefiner is a function that takes a flag set, or the part of a declaration that follows the creation of one.
type flagDefiner struct {
	in      string // the folder of its package
	name    string // of a function that takes a flag set
	command string // the name of a set that it creates
	flags   []string
	calls   []string
}

type flagDefiners []*flagDefiner

// add adds those of a file.
func (all *flagDefiners) add(in string, file *ast.File) {
	for _, d := range file.Decls {
		current := &flagDefiner{in: in}
		if f, ok := d.(*ast.FuncDecl); ok && slices.ContainsFunc(f.Type.Params.List, isFlagSet) {
			current.name, *all = f.Name.Name, append(*all, current)
		}
		for n := range ast.Preorder(d) {
			c, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			switch kind, text := call(c); kind {
			case "command":
				current = &flagDefiner{in: in, command: text}
				*all = append(*all, current)
			case "flag":
				current.flags = append(current.flags, text)
			default:
				current.calls = append(current.calls, calledName(c))
			}
		}
	}
}

func isFlagSet(f *ast.Field) bool { return types.ExprString(f.Type) == "*flag.FlagSet" }

func calledName(c *ast.CallExpr) string {
	switch f := c.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		return f.Sel.Name
	}
	return ""
}

// names lists the flags of each command, including those that the functions it calls define.
func (all flagDefiners) names() (list []string) {
	for _, root := range all {
		if root.command == "" {
			continue
		}
		reached := flagDefiners{root}
		for i := 0; i < len(reached); i++ {
			for _, name := range reached[i].flags {
				list = append(list, "flag "+root.command+" --"+name)
			}
			for _, d := range all {
				if reached[i].mayCall(d) && !slices.Contains(reached, d) {
					reached = append(reached, d)
				}
			}
		}
	}
	return list
}

// mayCall judges by names alone, so methods with the same name count as one.
func (d *flagDefiner) mayCall(other *flagDefiner) bool {
	return other.name != "" && (other.in == d.in || ast.IsExported(other.name)) && slices.Contains(d.calls, other.name)
}
