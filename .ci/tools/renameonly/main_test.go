package main

import (
	"strings"
	"testing"
)

func TestOnlyNamesCommentsAndOrderMayChange(t *testing.T) {
	const original = `package p
const key = "a"
func f(b []byte, n int) ([]byte, bool) { return b[n+1:], true }
`
	const renamed = `package p
// skip drops a prefix.
func skip(data []byte, count int) ([]byte, bool) {
	return data[count+1:], true
}
const name = "a"
`
	for source, want := range map[string]int{
		renamed: 0,
		strings.Replace(original, `"a"`, `"b"`, 1):    1,
		strings.Replace(original, "n+1", "n-1", 1):    1,
		strings.Replace(original, "n+1:", ":n+1", 1):  1,
		strings.Replace(original, "true", "false", 1): 1,
		strings.Replace(original, "const", "var", 1):  1,
		original + `const duplicate = "a"`:            1,
	} {
		before, after := declarations{}, declarations{}
		if err := before.add("a.go", original); err != nil {
			t.Fatal(err)
		}
		if err := after.add("b.go", source); err != nil {
			t.Fatal(err)
		}
		if got := after.missingIn(before, "added"); len(got) != want {
			t.Errorf("got %q, want %d changes in\n%s", got, want, source)
		}
	}
}
