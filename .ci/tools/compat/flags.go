package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// A flagDefiner is a function that takes a flag set, or the part of a declaration that follows the creation of one.
type flagDefiner struct {
	in      string // the directory of its package
	name    callee // of a function that takes a flag set
	command string // the name of a set that it creates
	flags   []string
	calls   []callee
}

// A callee is a function or a method. The type of its receiver is "" if there is none, or the syntax does not show it.
type callee struct{ receiver, name string }

type flagDefiners []*flagDefiner

// add adds those of a file.
func (all *flagDefiners) add(in string, file *ast.File) {
	for _, d := range file.Decls {
		current := &flagDefiner{in: in}
		if f, ok := d.(*ast.FuncDecl); ok && slices.ContainsFunc(f.Type.Params.List, isFlagSet) {
			current.name.name, *all = f.Name.Name, append(*all, current)
			if f.Recv != nil {
				current.name.receiver = typeName(f.Recv.List[0].Type)
			}
		}
		variables := variableTypes(d)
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
				current.calls = append(current.calls, calleeOf(c, variables))
			}
		}
	}
}

func isFlagSet(f *ast.Field) bool { return types.ExprString(f.Type) == "*flag.FlagSet" }

func calleeOf(c *ast.CallExpr, variables map[string]string) callee {
	switch f := c.Fun.(type) {
	case *ast.Ident:
		return callee{name: f.Name}
	case *ast.SelectorExpr:
		return callee{variables[types.ExprString(f.X)], f.Sel.Name}
	}
	return callee{}
}

// variableTypes returns the types of a declaration's receiver, and of the variables that it makes with var or with a composite literal.
func variableTypes(d ast.Decl) map[string]string {
	known := map[string]string{}
	for n := range ast.Preorder(d) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil && len(n.Recv.List[0].Names) > 0 {
				known[n.Recv.List[0].Names[0].Name] = typeName(n.Recv.List[0].Type)
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				known[name.Name] = typeName(n.Type)
			}
		case *ast.AssignStmt:
			if name := typeName(n.Rhs[0]); name != "" && n.Tok == token.DEFINE {
				known[types.ExprString(n.Lhs[0])] = name
			}
		}
	}
	return known
}

// typeName returns T for T, *T, T{} and &T{}, and otherwise "".
func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.UnaryExpr:
		return typeName(e.X)
	case *ast.CompositeLit:
		return typeName(e.Type)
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

// mayCall judges by names alone, so a call with an unknown receiver reaches all methods of its name.
func (d *flagDefiner) mayCall(other *flagDefiner) bool {
	to := other.name
	return to.name != "" && (other.in == d.in || ast.IsExported(to.name)) && (slices.Contains(d.calls, to) || slices.Contains(d.calls, callee{name: to.name}))
}
