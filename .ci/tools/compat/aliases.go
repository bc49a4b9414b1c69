package main

import (
	"go/types"
	"iter"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/types/typeutil"
)

// followAliases prepares two versions for apidiff, which identifies a type by the package and name of its declaration,
// and compares members only if that package is the one under comparison. So it would reject a type that moved and left an
// alias, and overlook any change behind an alias that both versions have.
//
// followAliases gives each type, in both versions, the package and name by which users of the old version know it.
// undo restores the declarations.
func followAliases(old, current *api) (undo func()) {
	savedTypes, savedMethods := map[*types.TypeName]types.TypeName{}, map[*types.Func]types.Func{}
	declareAs := func(declaration, name *types.TypeName) {
		if _, done := savedTypes[declaration]; done {
			return
		}
		// An unexported method belongs to its package, and decides which types implement a sealed interface.
		for _, m := range methods(declaration) {
			if _, done := savedMethods[m]; !done && m.Pkg() == declaration.Pkg() {
				savedMethods[m] = *m
				*m = *types.NewFunc(m.Pos(), name.Pkg(), m.Name(), m.Signature())
			}
		}
		savedTypes[declaration] = *declaration
		*declaration = *types.NewTypeName(declaration.Pos(), name.Pkg(), name.Name(), declaration.Type())
	}
	currentTypes := map[string]*types.TypeName{}
	for name, object := range current.exported() {
		currentTypes[name], _ = object.(*types.TypeName)
	}
	for name, object := range old.exported() {
		oldName, _ := object.(*types.TypeName)
		declaration := old.declaration(oldName)
		if declaration == nil || declaration != oldName && !isInternal(declaration.Pkg().Path()) {
			continue // not a defined type, or a second name of a public one
		}
		declareAs(declaration, oldName)
		if newName := currentTypes[name]; current.declaration(newName) != nil {
			declareAs(current.declaration(newName), newName)
		}
	}
	return func() {
		for declaration, original := range savedTypes {
			*declaration = original
		}
		for m, original := range savedMethods {
			*m = original
		}
	}
}

// methods returns the methods of a type and of a pointer to it, including promoted and unexported ones.
func methods(name *types.TypeName) (list []*types.Func) {
	for _, m := range typeutil.IntuitiveMethodSet(types.Unalias(name.Type()), nil) {
		list = append(list, m.Obj().(*types.Func))
	}
	return list
}

// declaration returns the declaration of the defined type that name denotes, or nil if the module declares none.
func (a *api) declaration(name *types.TypeName) *types.TypeName {
	if name == nil {
		return nil
	}
	named, ok := types.Unalias(name.Type()).(*types.Named)
	if !ok || named != named.Origin() || named.Obj().Pkg() == nil || !strings.HasPrefix(named.Obj().Pkg().Path()+"/", a.module.Path+"/") {
		return nil
	}
	return named.Obj()
}

// exported yields the exported objects of the importable packages, with names such as "./query.Session".
func (a *api) exported() iter.Seq2[string, types.Object] {
	return func(yield func(string, types.Object) bool) {
		for _, p := range a.module.Packages {
			prefix := "./" + strings.TrimPrefix(p.Path(), a.module.Path+"/") + "."
			if p.Path() == a.module.Path {
				prefix = ""
			}
			for _, name := range p.Scope().Names() {
				if object := p.Scope().Lookup(name); object.Exported() && !yield(prefix+name, object) {
					return
				}
			}
		}
	}
}

// groupDirectories are those between "internal" and a package's own.
var groupDirectories = regexp.MustCompile(`/internal/(?:\w+/)+`)

// onlyMovesInternalTypes reports whether a message of apidiff is about a type that differs only in the directories of internal packages.
// No program can name these, so it cannot tell.
func onlyMovesInternalTypes(message string) bool {
	_, both, isChange := strings.Cut(groupDirectories.ReplaceAllString(message, "/internal/"), ": changed from ")
	from, to, _ := strings.Cut(both, " to ")
	return isChange && from == to && groupDirectories.MatchString(message)
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }
