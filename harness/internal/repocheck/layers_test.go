package repocheck_test

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

const module = "github.com/phantomdb/phantomdb"

// layers lists the layers of the module, the lowest first. A package may import its own layer and
// lower ones.
var layers = []string{"consensus", "cluster", "txn", "query", "root", "bench"}

// benchPackages are the packages of the harness that may import all layers. The others import none, so
// that the tests of every layer can use them without compiling the layers above.
var benchPackages = []string{
	"harness/target", "harness/scale", "harness/cmd", "harness/internal/command", "harness/internal/study", "harness/internal/node",
	"harness/internal/simulation", "harness/internal/drive/migration", "harness/internal/drive/schemadiff",
}

// harnessStages orders the directories of harness/internal, the lowest first. A package may only import its own stage and earlier ones.
// docs/internals/harness.md describes them.
var harnessStages = []string{"base", "present", "read", "judge", "drive", "explain", "node", "study", "command", "simulation", "repocheck"}

// harnessStage returns the directory of harness/internal that has a package, and its position in harnessStages. That is -1 if it has none.
func harnessStage(dir string) (stage string, position int) {
	rest, ok := strings.CutPrefix(dir, "harness/internal/")
	if !ok {
		return "", -1
	}
	stage, _, _ = strings.Cut(rest, "/")
	return stage, slices.Index(harnessStages, stage)
}

// accountPackage divides time among states. It imports only the standard library, and any package may import it.
const accountPackage = "consensus/account"

// consensusPackages orders the packages of the lowest layer: each may only import those before it. In
// cluster and txn, the root package is the facade, and imports its subpackages.
var consensusPackages = []string{accountPackage, "consensus/internal/linger", "consensus/internal/sockets", "consensus/internal/stacks", "consensus/folder", "consensus/codec", "consensus/raftlog", "consensus/transport", "consensus", "consensus/stream", "consensus/kv"}

// txnParts orders the parts of package txn, which is their client: each may only import those before it. No other package may import the
// internal ones. docs/internals/transactions.md describes them.
var txnParts = []string{"txn/internal/tasks", "txn/internal/protocol", "txn/internal/clock", "txn/internal/server", "txn"}

// A queryGroup is one stage of the SQL layer: a directory of query/internal, and the packages elsewhere that belong to it.
type queryGroup struct {
	name   string
	others []string // relative to directory query
}

// queryGroups orders the stages, the lowest first. A package may only import its own group and earlier ones. The doc.go of each directory
// describes its packages.
var queryGroups = []queryGroup{
	{"base", []string{"sqlstate", "internal/libm"}},
	{"types", []string{"value", "row", "parse"}},
	{"schema", []string{"catalog"}},
	{"planner", nil},
	{"executor", nil},
	{"state", nil},
	{"statement", []string{"backup"}},
	{"query", []string{"."}},
	{"pgwire", []string{"pgwire"}},
	{"sqltest", []string{"random", "internal/costs"}},
}

// queryGroupOf returns the position in queryGroups of a package's group, -1 if it has none.
func queryGroupOf(dir string) int {
	return slices.IndexFunc(queryGroups, func(g queryGroup) bool {
		isListed := slices.ContainsFunc(g.others, func(other string) bool { return dir == path.Join("query", other) })
		return isListed || strings.HasPrefix(dir+"/", "query/internal/"+g.name+"/")
	})
}

// aboveFacade are packages that import the facade of their layer, instead of being imported by it.
var aboveFacade = []string{"txn/saga"}

// layerOf returns the layer of a package, or "harness".
func layerOf(dir string) (layer string, ok bool) {
	switch first, _, _ := strings.Cut(dir, "/"); {
	case dir == ".":
		return "root", true
	case first == "harness":
		if stage, position := harnessStage(dir); stage != "" && position < 0 {
			return "", false
		}
		for _, pkg := range benchPackages {
			if dir == pkg || strings.HasPrefix(dir, pkg+"/") {
				return "bench", true
			}
		}
		return "harness", true
	case first == "consensus":
		return "consensus", slices.Contains(consensusPackages, dir)
	case first == "query":
		return "query", queryGroupOf(dir) >= 0
	case slices.Contains(layers, first):
		return first, true
	default:
		return "", false
	}
}

// A role says whether a file is code or a test of its package.
type role int

const (
	code role = iota
	innerTest
	outerTest // package x_test, which may import higher layers
)

// forbidden returns why a file of package from must not import package to, or "". Both are directories
// of the module.
func forbidden(from, to string, r role) string {
	lower, upper := mustLayerOf(to), mustLayerOf(from)
	if r == outerTest || from == to || to == accountPackage {
		return ""
	}
	fromStage, own := harnessStage(from)
	if toStage, other := harnessStage(to); r == code && fromStage != "" && own < other {
		return fmt.Sprintf("stage %s is below %s", fromStage, toStage)
	}
	if lower == "harness" {
		isTestSupport := from == "query/internal/sqltest" // only tests can import it
		if r == code && upper != "harness" && upper != "bench" && !isTestSupport {
			return "the database does not link its benchmark harness"
		}
		return ""
	}
	if to == "harness/target/postgres" && r != code && upper == "harness" {
		return "" // it starts PostgreSQL, and imports no layer
	}
	if upper == "harness" {
		return "this package of the harness imports no layer"
	}
	switch a, b := slices.Index(layers, upper), slices.Index(layers, lower); {
	case a < b:
		return fmt.Sprintf("%s is below %s", upper, lower)
	case upper == "query" && lower == "consensus" && to != "consensus/codec":
		return "query imports only the codec of consensus"
	case a == b && upper == "consensus":
		if slices.Index(consensusPackages, from) < slices.Index(consensusPackages, to) {
			return fmt.Sprintf("%s is below %s", from, to)
		}
	case a == b && upper == "query":
		if own, other := queryGroupOf(from), queryGroupOf(to); r == code && own < other { // a test may use sqltest
			return fmt.Sprintf("group %s is below %s", queryGroups[own].name, queryGroups[other].name)
		}
	case to != "txn" && slices.Index(txnParts, from) < slices.Index(txnParts, to):
		return fmt.Sprintf("only the parts of txn above %s may use it", path.Base(to))
	case a == b && slices.Contains(aboveFacade, from) != slices.Contains(aboveFacade, to):
		if slices.Contains(aboveFacade, to) {
			return fmt.Sprintf("%s is above the facade of its layer", to)
		}
	case a == b && strings.HasPrefix(from, to+"/"):
		return "a package does not import the facade of its layer"
	}
	return ""
}

func mustLayerOf(dir string) string {
	layer, ok := layerOf(dir)
	if !ok {
		return "none" // check reports it once
	}
	return layer
}

// source is one parsed Go file.
type source struct {
	dir, name string // slash-separated, relative to the module
	file      *ast.File
}

func (s source) role() role {
	switch {
	case !strings.HasSuffix(s.name, "_test.go"):
		return code
	case strings.HasSuffix(s.file.Name.Name, "_test"):
		return outerTest
	default:
		return innerTest
	}
}

// imports returns the directories of the module that the file imports.
func (s source) imports() (dirs []string) {
	for _, spec := range s.file.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		if dir, ours := strings.CutPrefix(name, module); ours {
			dirs = append(dirs, cmp.Or(strings.TrimPrefix(dir, "/"), "."))
		}
	}
	return dirs
}

// check returns all violations in a tree of sources.
func check(tree []source) []string {
	var problems []string
	complain := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	documented, tested, mains := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, s := range tree {
		if _, seen := documented[s.dir]; !seen {
			documented[s.dir] = false
			if _, ok := layerOf(s.dir); !ok {
				complain("%s: is in no layer of the table", s.dir)
			}
		}
		if s.name == "doc.go" && s.file.Doc != nil {
			documented[s.dir] = startsPackageComment(s.file)
		}
		if s.role() != code {
			tested[s.dir] = true
			mains[s.dir] = mains[s.dir] || callsHarnessMain(s)
		}
		for _, to := range s.imports() {
			if why := forbidden(s.dir, to, s.role()); why != "" {
				complain("%s/%s: imports %s: %s", s.dir, s.name, to, why)
			}
		}
	}
	for dir, ok := range documented {
		if !ok {
			complain("%s: no package comment in doc.go", dir)
		}
		if tested[dir] && !mains[dir] {
			complain("%s: has tests and no TestMain that calls harness.Main", dir)
		}
	}
	slices.Sort(problems)
	return problems
}

func startsPackageComment(f *ast.File) bool {
	text := f.Doc.Text()
	return strings.HasPrefix(text, "Package "+f.Name.Name+" ") ||
		f.Name.Name == "main" && strings.HasPrefix(text, "Command ")
}

// callsHarnessMain looks for a TestMain with the call harness.Main(m) in it,
// which in package harness itself may be Main(m).
func callsHarnessMain(s source) (found bool) {
	for _, decl := range s.file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Name.Name != "TestMain" || f.Recv != nil || f.Body == nil {
			continue
		}
		ast.Inspect(f.Body, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			switch callee := call.Fun.(type) {
			case *ast.SelectorExpr:
				of, ok := callee.X.(*ast.Ident)
				found = found || ok && of.Name == "harness" && callee.Sel.Name == "Main"
			case *ast.Ident:
				found = found || s.file.Name.Name == "harness" && callee.Name == "Main"
			}
			return !found
		})
	}
	return found
}

func parse(t *testing.T, name string, text any) source {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	name = filepath.ToSlash(name)
	return source{dir: path.Dir(name), name: path.Base(name), file: file}
}

// parsedTree is the result of parseTree, which takes a second.
var parsedTree []source

// parseTree parses the module's Go files, as the go tool sees them. Parallel tests must not call it.
func parseTree(t *testing.T) (tree []source) {
	t.Helper()
	if parsedTree != nil {
		return parsedTree
	}
	err := fs.WalkDir(os.DirFS("."), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if base := d.Name(); d.IsDir() && name != "." && (base == "testdata" || base[0] == '.' || base[0] == '_') {
			return fs.SkipDir
		}
		if _, err := os.Stat(filepath.Join(filepath.FromSlash(name), "go.mod")); err == nil && name != "." {
			return fs.SkipDir // another module
		}
		if !d.IsDir() && path.Ext(name) == ".go" {
			tree = append(tree, parse(t, filepath.FromSlash(name), nil))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	parsedTree = tree
	return tree
}

// TestLayers checks the order of the layers, a package comment in every doc.go, and harness.Main in every
// package with tests. It parses the sources itself: the test cache does not see the files that a child
// process like go list reads, and would repeat an old "ok".
func TestLayers(t *testing.T) {
	tree := parseTree(t)
	if len(tree) < 10 {
		t.Fatalf("found %d Go files, expected the whole module", len(tree))
	}
	for _, problem := range check(tree) {
		t.Error(problem)
	}
}

// The listing of a group or a stage, and its doc.go, show a newcomer where to look.
func TestGroupsDescribeTheirPackages(t *testing.T) {
	for _, s := range parseTree(t) {
		parts := strings.Split(s.dir, "/")
		stage, _ := harnessStage(s.dir)
		isGrouped := strings.HasPrefix(s.dir, "query/internal/") || (stage != "" && stage != "simulation")
		if len(parts) == 4 && s.name == "doc.go" && isGrouped {
			assert.Contains(t, read(t, path.Join(path.Dir(s.dir), "doc.go")), "//\t"+parts[3]+" ", "%s needs a line in its group's doc.go", s.dir)
		}
	}
}

// A name in the harness means one package, so that no import needs an alias. A directory with only a doc.go is never imported.
func TestHarnessPackagesHaveUniqueNames(t *testing.T) {
	dirs := map[string]string{}
	for _, s := range parseTree(t) {
		name := s.file.Name.Name
		if s.role() != code || s.name == "doc.go" || name == "main" {
			continue
		}
		other, isTaken := dirs[name]
		if isTaken && other != s.dir && (strings.HasPrefix(other, "harness") || strings.HasPrefix(s.dir, "harness")) {
			t.Errorf("%s and %s have one name", other, s.dir)
		}
		dirs[name] = s.dir
	}
}

// TestLayersReject checks that every rule can fail, on trees with one wrong file.
func TestLayersReject(t *testing.T) {
	imports := func(pkg string, dirs ...string) string {
		text := "// Package " + pkg + " is a package.\npackage " + pkg + "\n"
		for _, dir := range dirs {
			text += "import _ \"" + path.Join(module, dir) + "\"\n"
		}
		return text
	}
	const testMain = "package txn\nimport \"" + module + "/harness\"\nfunc TestMain(m *testing.M) { %s }\n"
	for _, c := range []struct{ name, file, text, want string }{
		{"down", "txn/doc.go", imports("txn", "cluster", "consensus", "consensus/raftlog"), ""},
		{"up", "consensus/doc.go", imports("consensus", "cluster"), "consensus/doc.go: imports cluster: consensus is below cluster"},
		{"up to the root", "query/internal/executor/exec/doc.go", imports("exec", "."), "query/internal/executor/exec/doc.go: imports .: query is below root"},
		{"past txn", "query/doc.go", imports("query", "consensus"), "query/doc.go: imports consensus: query imports only the codec of consensus"},
		{"package to facade", "txn/hlc/doc.go", imports("hlc", "txn"), "txn/hlc/doc.go: imports txn: a package does not import the facade of its layer"},
		{"above to facade", "txn/saga/doc.go", imports("saga", "txn", "txn/mvcc"), ""},
		{"facade to above", "txn/doc.go", imports("txn", "txn/saga"), "txn/doc.go: imports txn/saga: txn/saga is above the facade of its layer"},
		{"package to above", "txn/lock/doc.go", imports("lock", "txn/saga"), "txn/lock/doc.go: imports txn/saga: txn/saga is above the facade of its layer"},
		{"facade to package", "txn/doc.go", imports("txn", "txn/hlc"), ""},
		{"client to its parts", "txn/doc.go", imports("txn", txnParts[:4]...), ""},
		{"server to lower parts", "txn/internal/server/doc.go", imports("server", "txn/internal/clock", "txn/internal/protocol", "txn/mvcc"), ""},
		{"server to client", "txn/internal/server/doc.go", imports("server", "txn"), "txn/internal/server/doc.go: imports txn: a package does not import the facade of its layer"},
		{"clock to server", "txn/internal/clock/doc.go", imports("clock", "txn/internal/server"), "txn/internal/clock/doc.go: imports txn/internal/server: only the parts of txn above server may use it"},
		{"protocol to clock", "txn/internal/protocol/doc.go", imports("protocol", "txn/internal/clock"), "txn/internal/protocol/doc.go: imports txn/internal/clock: only the parts of txn above clock may use it"},
		{"saga to protocol", "txn/saga/doc.go", imports("saga", "txn/internal/protocol"), "txn/saga/doc.go: imports txn/internal/protocol: only the parts of txn above protocol may use it"},
		{"within a group and down", "query/internal/planner/binder/doc.go", imports("binder", "query/internal/planner/plan", "query/catalog"), ""},
		{"public package up", "query/catalog/doc.go", imports("catalog", "query/internal/executor/exec"), "query/catalog/doc.go: imports query/internal/executor/exec: group schema is below executor"},
		{"group up", "query/internal/state/acl/doc.go", imports("acl", "query/internal/statement/ddl"), "query/internal/state/acl/doc.go: imports query/internal/statement/ddl: group state is below statement"},
		{"part to session", "query/internal/statement/ddl/doc.go", imports("ddl", "query"), "query/internal/statement/ddl/doc.go: imports query: group statement is below query"},
		{"session to test support", "query/doc.go", imports("query", "query/random"), "query/doc.go: imports query/random: group query is below sqltest"},
		{"new query package", "query/internal/extra/doc.go", imports("extra"), "query/internal/extra: is in no layer of the table"},
		{"log to host", "consensus/raftlog/doc.go", imports("raftlog", "consensus"), "consensus/raftlog/doc.go: imports consensus: consensus/raftlog is below consensus"},
		{"log to wire", "consensus/raftlog/doc.go", imports("raftlog", "consensus/transport"), "consensus/raftlog/doc.go: imports consensus/transport: consensus/raftlog is below consensus/transport"},
		{"host to machine", "consensus/doc.go", imports("consensus", "consensus/kv"), "consensus/doc.go: imports consensus/kv: consensus is below consensus/kv"},
		{"host to packages", "consensus/doc.go", imports("consensus", "consensus/raftlog", "consensus/transport"), ""},
		{"machine to host", "consensus/kv/doc.go", imports("kv", "consensus"), ""},
		{"harness to layer", "harness/measure/doc.go", imports("measure", "consensus"), "harness/measure/doc.go: imports consensus: this package of the harness imports no layer"},
		{"harness to bench", "harness/doc.go", imports("harness", "harness/target"), "harness/doc.go: imports harness/target: this package of the harness imports no layer"},
		{"stage down", "harness/internal/drive/faults/doc.go", imports("faults", "harness/internal/judge/slo", "harness/internal/drive/workload"), ""},
		{"stage up", "harness/internal/read/table/doc.go", imports("table", "harness/internal/judge/slo"), "harness/internal/read/table/doc.go: imports harness/internal/judge/slo: stage read is below judge"},
		{"new harness directory", "harness/internal/extra/doc.go", imports("extra"), "harness/internal/extra: is in no layer of the table"},
		{"bench to all", "harness/cmd/phantom/doc.go", imports("phantom", ".", "harness", "harness/target", "consensus"), ""},
		{"layer to harness", "txn/doc.go", imports("txn", "harness/load"), "txn/doc.go: imports harness/load: the database does not link its benchmark harness"},
		{"root to bench", "doc.go", imports("phantomdb", "harness/target"), "./doc.go: imports harness/target: root is below bench"},
		{"new layer", "cache/doc.go", imports("cache"), "cache: is in no layer of the table"},
		{"new consensus package", "consensus/extra/doc.go", imports("extra"), "consensus/extra: is in no layer of the table"},
		{"no comment", "txn/doc.go", "package txn\n", "txn: no package comment in doc.go"},
		{"wrong comment", "txn/doc.go", "// Hello.\npackage txn\n", "txn: no package comment in doc.go"},
		{"comment elsewhere", "txn/txn.go", imports("txn"), "txn: no package comment in doc.go"},
		{"outer test up", "consensus/x_test.go", imports("consensus_test", ".", "txn"), "consensus: has tests and no TestMain that calls harness.Main"},
		{"inner test up", "txn/x_test.go", imports("txn", "query"), "txn/x_test.go: imports query: txn is below query"},
		{"other main", "txn/x_test.go", fmt.Sprintf(testMain, "harness.Run(m)"), "txn: has tests and no TestMain that calls harness.Main"},
		{"main", "txn/x_test.go", fmt.Sprintf(testMain, "os.Exit(harness.Main(m))"), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			tree := []source{parse(t, filepath.FromSlash(c.file), c.text)}
			got := check(tree)
			if tree[0].role() != code || path.Base(c.file) != "doc.go" {
				// These trees also lack a package comment or a TestMain.
				got = slices.DeleteFunc(got, func(p string) bool {
					return p != c.want && (strings.HasSuffix(p, "in doc.go") || strings.HasSuffix(p, "calls harness.Main"))
				})
			}
			var want []string
			if c.want != "" {
				want = []string{c.want}
			}
			if !slices.Equal(got, want) {
				t.Errorf("check says %q, expected %q", got, want)
			}
		})
	}
}
