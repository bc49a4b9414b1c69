package repocheck_test

import (
	"fmt"
	"go/ast"
	"go/token"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const deletionsFile = "harness/internal/repocheck/testdata/deletions.txt"

// proofs are the reasons for which a tool may delete or overwrite something. deletionsFile explains them.
var proofs = []string{"mark", "made", "scratch", "named", "text"}

var (
	destructiveCall = regexp.MustCompile(`^(os\.(Remove|RemoveAll|Rename|Truncate|Create|WriteFile|O_TRUNC)|wholefile\.(Create|Write|WritePrivate))$`)
	destructiveText = regexp.MustCompile("(?im)" + `(^["\x60]|; *|^\s*)(drop( |"$)|truncate |delete from )|\brm -|^"(--hard|clean|--force)"$`)
)

// countDeletions returns how many calls and strings of a file can delete or overwrite something.
func countDeletions(file *ast.File) (n int) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch x := node.(type) {
		case *ast.SelectorExpr:
			if pkg, ok := x.X.(*ast.Ident); ok && destructiveCall.MatchString(pkg.Name+"."+x.Sel.Name) {
				n++
			}
		case *ast.BasicLit:
			if x.Kind == token.STRING && destructiveText.MatchString(x.Value) {
				n++
			}
		}
		return true
	})
	return n
}

// A tool deletes only what it can prove that it has made. Each deletion must be listed with its proof.
func TestDeletionsHaveProofs(t *testing.T) {
	text, err := os.ReadFile(deletionsFile)
	require.NoError(t, err)
	listed := map[string]int{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") || line == "\n" {
			continue
		}
		var name, proof string
		var count int
		_, err := fmt.Sscan(line, &name, &count, &proof)
		require.NoError(t, err, line)
		assert.Contains(t, proofs, proof, line)
		listed[name] += count
	}
	for _, name := range slices.Concat(repositoryFiles(t, "harness"), repositoryFiles(t, "query/backup")) {
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/") {
			continue
		}
		if n := countDeletions(parse(t, name, nil).file); n != listed[name] {
			t.Errorf("%s %d: it deletes or overwrites in that many places, and %s lists %d: name the proof of each", name, n, deletionsFile, listed[name])
		}
		delete(listed, name)
	}
	assert.Empty(t, listed, "%s lists files that do not exist", deletionsFile)
}

func TestDeletionsAreFound(t *testing.T) {
	const code = `package p; var _ = []any{os.RemoveAll, "drop table t", "begin; TRUNCATE t", "a && rm -rf b", "drop " + kind, os.ReadFile, "a drop of 5 %"}`
	require.Equal(t, 5, countDeletions(parse(t, "p.go", code).file))
}
