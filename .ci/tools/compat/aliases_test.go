package main

import (
	"slices"
	"strings"
	"testing"
)

// load returns the API of a module with package m, package user and an internal package.
func load(t *testing.T, public, internal string) *api {
	t.Helper()
	dir := module(t, `import "example.com/m/internal/in"; var _ in.Used; `+public)
	writeFile(t, dir, "internal/in/in.go", "package in\ntype Used int\n"+internal)
	writeFile(t, dir, "user/user.go", "package user\nimport \"example.com/m\"\nfunc Use(*m.T) {}")
	a, err := loadAPI(dir)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestMembersBehindAliasesAreCompared(t *testing.T) {
	const (
		declarations = "type T struct{ Next *T; N int }; func (*T) Get() I { return nil }; func (T) seal() {}; type I interface{ seal() }"
		aliases      = "type T = in.T; type I = in.I"
	)
	releases := map[string]*api{"declared": load(t, declarations, ""), "aliased": load(t, aliases, declarations)}
	edited := func(from, to string) *api { return load(t, aliases, strings.Replace(declarations, from, to, 1)) }
	for name, c := range map[string]struct {
		current *api
		want    []string
	}{
		"moved":             {load(t, aliases, declarations), nil},
		"moved and renamed": {load(t, "type T = in.U; type I = in.I", strings.ReplaceAll(declarations, "T", "U")), nil},
		"renamed":           {load(t, "type T = U; "+strings.ReplaceAll(declarations, "T", "U"), ""), nil},
		"not moved":         {load(t, declarations, ""), nil},
		"field removed":     {edited("; N int", ""), []string{"T.N: removed"}},
		"field changed":     {edited("N int", "N int64"), []string{"T.N: changed from int to int64"}},
		"method removed":    {edited("Get", "get"), []string{"(*T).Get: removed"}},
		"method changed":    {edited("Get()", "Get(int)"), []string{"(*T).Get: changed from func() I to func(int) I"}},
		"not comparable":    {edited("N int", "N int; s []int"), []string{"T: old is comparable, new is not"}},
		"not implemented":   {edited("func (T) seal() {};", ""), []string{"T: no longer implements I"}},
	} {
		for kind, release := range releases {
			if got := incompatibleChanges(release, c.current); !slices.Equal(got, c.want) {
				t.Errorf("%s, after a release that %s the type: got %q, want %q", name, kind, got, c.want)
			}
		}
	}
}

func TestInternalPackagesMayMove(t *testing.T) {
	for message, want := range map[string]bool{
		"./q.F: changed from func(m/q/internal/a.T) to func(m/q/internal/group/a.T)":      true,
		"./q.F: changed from func(m/q/internal/a.T) to func(m/q/internal/group/a.U)":      false,
		"./q.F: changed from func(m/q/internal/a.T) to func(m/q/internal/group/b.T)":      false,
		"./q.F: changed from func(m/q/internal/a.T) to func(m/q/internal/group/a.T, int)": false,
		"./q.F: changed from func(m/q/a.T) to func(m/q/internal/group/a.T)":               false,
		"./q.T: changed from T to T": false,
		"./q.F: removed":             false,
	} {
		if onlyMovesInternalTypes(message) != want {
			t.Errorf("%s: expected %t", message, want)
		}
	}
}
