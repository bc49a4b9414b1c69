package query_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// acceptedFile says what becomes of each setting, option and clause.
const acceptedFile = "testdata/accepted.txt"

// An acceptedList is the content of acceptedFile.
type acceptedList struct {
	names    map[string][]string // by kind: settings, options or syntax
	examples []acceptedExample
}

type acceptedExample struct {
	statements []string
	want       string // empty for any result
}

func readAccepted(t *testing.T) acceptedList {
	text, err := os.ReadFile(acceptedFile)
	require.NoError(t, err)
	list := acceptedList{names: map[string][]string{}}
	for line := range strings.Lines(string(text)) {
		verdict, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if verdict == "" || verdict == "#" {
			continue
		}
		require.Contains(t, []string{"applied", "refused", "inert"}, verdict)
		if words := strings.Fields(rest); strings.HasSuffix(words[0], ":") {
			kind := strings.TrimSuffix(words[0], ":")
			list.names[kind] = append(list.names[kind], words[1:]...)
			continue
		}
		sql, want, _ := strings.Cut(rest, " -> ")
		require.Equal(t, verdict == "inert", want == "", line)
		require.True(t, verdict != "refused" || want[0] == '!', line)
		list.examples = append(list.examples, acceptedExample{strings.Split(sql, "; "), want})
		parsed, err := parse.Parse(sql)
		require.NoError(t, err, line)
		for _, raw := range parsed {
			parse.Walk(raw.Stmt.ProtoReflect(), func(n any) bool {
				switch n := n.(type) {
				case *pgquery.VariableSetStmt:
					list.names["settings"] = append(list.names["settings"], n.Name)
				case *pgquery.DefElem:
					list.names["options"] = append(list.names["options"], n.Defname)
				}
				return true
			})
		}
	}
	return list
}

// require fails the test unless the list has a name.
func (l acceptedList) require(t *testing.T, kind, name string) {
	t.Helper()
	assert.True(t, slices.Contains(l.names[kind], name), "apply or refuse %s, unless it cannot change results, and add it to the %s of %s", name, kind, acceptedFile)
}

// Each example does what the list says, and the list has each setting that a session can change.
func TestNothingIsIgnored(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		list, e := readAccepted(t), boot(t, 1, 0).Engines[0]
		admin := e.Session()
		sqltest.RunEach(t, admin, "create table t (a int primary key, b text)", "insert into t values (1, 'é')")
		for _, x := range list.examples {
			s, err := e.Connect(t.Context(), query.Client{User: "phantom", Backend: e.NextBackend()}, func(*sqlstate.Error) {}, nil)
			require.NoError(t, err)
			r := run(t, s, "begin")
			for i := 0; err == nil && i < len(x.statements); i++ {
				r, err = s.Run(t.Context(), x.statements[i])
			}
			if err != nil {
				assert.Equal(t, x.want, "!"+string(sqlstate.Of(err)), "%s: %v", x.statements, err)
			} else if x.want != "" {
				assert.Equal(t, []string{x.want}, rows(r), x.statements)
			}
			s.Close(t.Context())
		}
		for _, row := range run(t, admin, "select lower(name), setting, context = 'internal' from pg_settings").Rows {
			name, isFixed := row[0].Text(), row[2].Bool()
			_, err := admin.Run(t.Context(), "select set_config($1, $2, true)", row[0], row[1])
			if assert.Equal(t, isFixed, err != nil, "%s refuses its own value: %v", name, err) && !isFixed {
				list.require(t, "settings", name)
			}
		}
	})
}

// Each setting of PostgreSQL is known here, or listed as refused.
func TestSettingsOfPostgreSQLAreListed(t *testing.T) {
	slowtest.Mark(t)
	list := readAccepted(t)
	for _, name := range postgres.Need(t).Ask(t)([]string{"select lower(name) from pg_settings"})[0].Rows {
		if _, isKnown := settings.CanonicalName(name); !isKnown {
			list.require(t, "settings", name)
		}
	}
}

// The list has each option of the grammar, and each node and field of the syntax tree that the SQL layer never looks at.
func TestClausesOfGrammarAreListed(t *testing.T) {
	slowtest.Mark(t)
	list := readAccepted(t)
	parserDir, used := syntaxInUse(t)
	grammar, err := os.ReadFile(filepath.Join(parserDir, "parser", "src_backend_parser_gram.c"))
	require.NoError(t, err)
	options := regexp.MustCompile(`makeDefElem\("(\w+)"`).FindAllStringSubmatch(string(grammar), -1)
	require.NotEmpty(t, options)
	for _, option := range options {
		list.require(t, "options", option[1])
	}
	for method := range reflect.TypeFor[*pgquery.Node]().Methods() {
		if !strings.HasPrefix(method.Name, "Get") || method.Name == "GetNode" {
			continue
		}
		node := method.Type.Out(0).Elem()
		if !used[node.Name()] {
			list.require(t, "syntax", node.Name())
		}
		for field := range node.Fields() {
			name := node.Name() + "." + field.Name
			isClause := field.IsExported() && field.Name != "Xpr" && !strings.HasSuffix(field.Name, "Location")
			if isClause && !used[name] && !slices.Contains(list.names["syntax"], node.Name()) && used[node.Name()] {
				list.require(t, "syntax", name)
			}
		}
	}
}

// syntaxInUse returns the directory of the parser, and its types and fields that the SQL layer refers to, as Type and Type.Field. It leaves out
// package parse, which builds trees.
func syntaxInUse(t *testing.T) (parserDir string, used map[string]bool) {
	type goPackage struct {
		ImportPath, Export, Dir string
		GoFiles, Imports        []string
	}
	out, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-json=ImportPath,Export,Dir,GoFiles,Imports", ".").Output()
	require.NoError(t, err)
	packages := map[string]goPackage{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p goPackage
		require.NoError(t, d.Decode(&p))
		packages[p.ImportPath] = p
	}
	parserPath, layer := reflect.TypeFor[pgquery.Node]().PkgPath(), reflect.TypeFor[query.Engine]().PkgPath()
	positions := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(packages[path].Export) })}
	used = map[string]bool{}
	for path, p := range packages {
		if !strings.HasPrefix(path, layer) || path == layer+"/parse" || !slices.Contains(p.Imports, parserPath) {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			f, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			files = append(files, f)
		}
		info := &types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}, Uses: map[*ast.Ident]types.Object{}}
		_, err := config.Check(path, positions, files, info)
		require.NoError(t, err)
		for _, object := range info.Uses {
			if object.Pkg() != nil && object.Pkg().Path() == parserPath {
				used[strings.TrimPrefix(strings.TrimPrefix(object.Name(), "Node_"), "Get")] = true
			}
		}
		for _, s := range info.Selections {
			if node, ok := strings.CutPrefix(strings.TrimPrefix(s.Recv().String(), "*"), parserPath+"."); ok {
				used[node], used[node+"."+strings.TrimPrefix(s.Obj().Name(), "Get")] = true, true
			}
		}
	}
	return packages[parserPath].Dir, used
}
