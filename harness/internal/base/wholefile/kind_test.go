package wholefile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

func TestWholeFileOutputReplacesOnlyItsKind(t *testing.T) {
	outputs := map[string]wholefile.Kind{
		"commit: 1\nBenchmarkPut-8 \t 100\t 5 ns/op\n":                                                  wholefile.BenchmarkText,
		"<!DOCTYPE html>\n<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'\">": wholefile.Page,
		"## Baselines\n\n1 of 1 check passed.":                                                          wholefile.Markdown,
		"{\n\t\"schema\": 1,\n\t\"made\": 0}":                                                           wholefile.ReportJSON,
		"{\n  \"schema\": 1,\n  \"exit_status\": 0}":                                                    wholefile.LoadJSON,
		"<?xml version=\"1.0\"?>\n<testsuites>":                                                         wholefile.JUnit,
		"# HELP up 1\n":                                                                                 wholefile.Prometheus,
	}
	outputs[`<!DOCTYPE html>"Content-Security-Policy" content="default-src 'none'`+strings.Repeat(" ", 8000)+`<script type="application/json" id="data">{"from":0`] = wholefile.LoadPage
	contents := []string{"", "## 1.2.0\n\nFixes.\n", "## Baselines\n\nWe keep them here.\n", "select 1;\n", "# Title\n\n## Usage\n", `{"name": "package"}`, "<!doctype html><title>home</title>", "<?xml version=\"1.0\"?><project/>", "\x00\x01"}
	for content := range outputs {
		contents = append(contents, content)
	}
	path := filepath.Join(t.TempDir(), "file")
	for own, kind := range outputs {
		out := wholefile.Output{Flag: "--out", Path: path, Kind: kind}
		for _, content := range contents {
			require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
			err := wholefile.CheckOutputs(nil, out)
			require.Equal(t, content == own || content == "", err == nil, "%q over %q: %v", own, content, err)
			require.ErrorContains(t, wholefile.CheckOutputs([]string{path}, out), "--out "+path+" cannot be written: it is an input")
		}
		for _, free := range []string{path + ".new", os.DevNull, "-", ""} {
			require.NoError(t, wholefile.CheckOutputs(nil, wholefile.Output{Path: free, Kind: kind}), free)
		}
	}
}

func TestWholeFileOutputsNeedDifferentFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("empty", nil, 0o600))
	require.NoError(t, os.Link("empty", "link"))
	check := func(a, b string) error {
		return wholefile.CheckOutputs(nil, wholefile.Output{Flag: "-a", Path: a, Kind: wholefile.Page}, wholefile.Output{Flag: "-b", Path: b, Kind: wholefile.JUnit})
	}
	for _, paths := range [][2]string{{"new", "new"}, {"new", "./new"}, {"empty", "link"}} {
		require.ErrorContains(t, check(paths[0], paths[1]), "-a and -b are both "+paths[1])
	}
	for _, paths := range [][2]string{{"new", "empty"}, {os.DevNull, os.DevNull}, {"", ""}} {
		require.NoError(t, check(paths[0], paths[1]))
	}
}
