//go:build cgo

package parse_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/parse"
)

// statements returns the statements of all test files of query, and some with characters that must be
// escaped.
func statements(t testing.TB) (list []string) {
	paths, err := filepath.Glob("../testdata/*.s*")
	require.NoError(t, err)
	for _, path := range paths {
		b, err := os.ReadFile(path)
		require.NoError(t, err)
		end := ";\n"
		if strings.HasSuffix(path, ".slt") {
			end = "\n\n"
		}
		for text := range strings.SplitSeq(string(b), end) {
			_, sql, found := strings.Cut(text, "\nquery")
			if found {
				_, sql, _ = strings.Cut(sql, "\n")
				sql, _, _ = strings.Cut(sql, "\n----")
			} else {
				sql = text
			}
			list = append(list, sql)
		}
	}
	require.Greater(t, len(list), 1000)
	return append(append(list, samples...), `select 'a"b\c/<>&''', "\t\r\n\b\f\v\x7f" as "x""\y", e'\x01\u2028' || 'ä𝄞'`, "select 0, 0.0, false, null, -1, '', 2147483648",
		"insert into t values (default, 1) returning *", "select distinct 1", "declare \"C\" scroll cursor with hold for select 1",
		"select (select 1), exists (select 2) from a natural join b cross join c")
}

// Parse trees from JSON equal those of the parser's protobuf encoding.
func TestTreesFromJSON(t *testing.T) {
	fast, all := 0, 0
	truncated := map[string]bool{} // most trees begin alike
	for _, sql := range statements(t) {
		want, err := pgquery.Parse(sql)
		if err != nil {
			continue
		}
		all++
		text, err := pgquery.ParseToJSON(sql)
		require.NoError(t, err)
		if got := parse.Short(text); got != nil {
			fast++
			require.True(t, proto.Equal(want, got), "%s\nis %v\nexpected %v", sql, got, want)
		}
		for i := range text { // a part of one is none
			if part := text[:i]; !truncated[part] {
				truncated[part] = true
				require.Nil(t, parse.Short(part))
			}
			if i > 300 {
				break
			}
		}
	}
	require.Greater(t, fast, all/2, "the others change what tables are")
}
