package histories

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// actionPage is data.js as versions before and since 1.18 wrote it, with -count=2 in the second run.
const actionPage = `window.BENCHMARK_DATA = {
  "lastUpdate": 1700000000000,
  "repoUrl": "https://example.org/shop",
  "entries": {
    "Go": [
      {
        "commit": {"id": "1111111111111111111111111111111111111111", "message": "a } in a text", "timestamp": "2023-11-14T10:00:00+01:00"},
        "date": 1699999000123,
        "tool": "go",
        "benches": [
          {"name": "BenchmarkPut/size=8", "value": 210.5, "unit": "ns/op\t  38.00 MB/s\t      16 B/op\t       1 allocs/op", "extra": "5000 times\n4 procs"}
        ]
      },
      {
        "commit": {"id": "2222222222222222222222222222222222222222"},
        "date": 1700000000000,
        "tool": "go",
        "benches": [
          {"name": "BenchmarkPut (example.org/shop/cart)", "value": 200, "unit": "ns/op\t 2 hits", "extra": "10 times"},
          {"name": "BenchmarkPut (example.org/shop/cart) - ns/op", "value": 200, "unit": "ns/op", "extra": "10 times"},
          {"name": "BenchmarkPut (example.org/shop/cart) - hits", "value": 2, "unit": "hits", "extra": "10 times"},
          {"name": "BenchmarkPut (example.org/shop/cart)", "value": 201, "unit": "ns/op\t 3 hits", "extra": "10 times"},
          {"name": "BenchmarkPut (example.org/shop/cart) - ns/op", "value": 201, "unit": "ns/op", "extra": "10 times"},
          {"name": "BenchmarkPut (example.org/shop/cart) - hits", "value": 3, "unit": "hits", "extra": "10 times"},
          {"name": "BenchmarkGet (example.org/shop/stock)", "value": 9, "unit": "ns/op", "extra": "10 times"}
        ]
      }
    ],
    "Sizes": [
      {
        "commit": {"id": "2222222222222222222222222222222222222222"},
        "date": 1700000000000,
        "tool": "customBiggerIsBetter",
        "benches": [{"name": "pages per second", "value": 12, "unit": "pages / s", "range": "± 1"}, {"name": "lost", "value": null, "unit": ""}]
      }
    ]
  }
}`

func read(t *testing.T, name, file string) *History {
	t.Helper()
	h, err := Read(name, []byte(file))
	require.NoError(t, err)
	require.NotNil(t, h)
	for _, r := range h.Runs {
		for _, p := range results.Read(name, strings.NewReader(string(r.Text))).Problems {
			require.True(t, p.Kind.IsForeign(), "%v\n%s", p, r.Text)
		}
	}
	return h
}

func TestHistoryOfActionBenchmark(t *testing.T) {
	h := read(t, "data.js", actionPage)
	require.Equal(t, "github-action-benchmark", h.Tool)
	require.Empty(t, h.Problems)
	require.Len(t, h.Runs, 3)
	require.Equal(t, strings.Repeat("1", 40), h.Runs[0].Commit)
	require.Equal(t, time.Date(2023, 11, 14, 21, 56, 40, 0, time.UTC), h.Runs[0].Time)
	require.Equal(t, "cpu: Go\nBenchmarkPut/size=8-4\t5000\t210.5 ns/op\t38 MB/s\t16 B/op\t1 allocs/op\nPASS\n", string(h.Runs[0].Text))
	require.Equal(t, `cpu: Go
pkg: example.org/shop/cart
BenchmarkPut	10	200 ns/op	2 hits
BenchmarkPut	10	201 ns/op	3 hits
PASS
pkg: example.org/shop/stock
BenchmarkGet	10	9 ns/op
PASS
`, string(h.Runs[1].Text))
	require.Equal(t, "Unit pages_/_s better=higher\ncpu: Sizes\nBenchmarkpages_per_second\t1\t12 pages_/_s\nPASS\n", string(h.Runs[2].Text))
	require.Equal(t, time.Second, h.Runs[2].Time.Sub(h.Runs[1].Time), "no two runs have the same time")

	outside := read(t, "kept.json", strings.TrimPrefix(actionPage, "window.BENCHMARK_DATA = "))
	require.Equal(t, h.Runs[0].Text, outside.Runs[0].Text, "external-data-json-path")
}

func TestHistoryOfGobenchdata(t *testing.T) {
	const file = `[
  {"Version":"3333333","Date":1700000000,"Tags":["ref=refs/heads/main"],"Suites":[{"Goos":"linux","Goarch":"amd64","Pkg":"example.org/a","Cpu":"Some CPU","Benchmarks":[
    {"Name":"BenchmarkPut-2","Runs":300,"NsPerOp":41.5,"Mem":{"BytesPerOp":16,"AllocsPerOp":1,"MBPerSec":0},"Custom":{"hit ratio":0.5}},
    {"Name":"BenchmarkGet-2","Runs":400,"NsPerOp":7,"Mem":{"BytesPerOp":0,"AllocsPerOp":0,"MBPerSec":12}}]}]},
  {"Date":"2019-08-11 05:09:48.123 +0000 UTC","Suites":[]},
  {"Version":"4444444","Date":"2019-08-11 05:09:48.123 +0000 UTC","Suites":[{"Pkg":"example.org/a","Benchmarks":[{"Name":"BenchmarkPut","Runs":300,"NsPerOp":50,"Mem":{}}]}]}
]
`
	h := read(t, "benchmarks.json", file)
	require.Len(t, h.Runs, 2)
	require.Equal(t, "4444444", h.Runs[0].Commit, "the oldest comes first")
	require.Equal(t, time.Date(2019, 8, 11, 5, 9, 48, 0, time.UTC), h.Runs[0].Time)
	require.Equal(t, "pkg: example.org/a\nBenchmarkPut\t300\t50 ns/op\nPASS\n", string(h.Runs[0].Text), "without -benchmem nothing is known of memory")
	require.Equal(t, `goos: linux
goarch: amd64
cpu: Some CPU
pkg: example.org/a
BenchmarkPut-2	300	41.5 ns/op	0.5 hit_ratio	16 B/op	1 allocs/op
BenchmarkGet-2	400	7 ns/op	12 MB/s	0 B/op	0 allocs/op
PASS
`, string(h.Runs[1].Text))
	require.Len(t, h.Problems, 1)
	require.EqualError(t, h.Problems[0], "line 5: a run without a commit: expected one")

	one := read(t, "run.json", `{"Version":"5555555","Date":1700000000,"Suites":[{"Benchmarks":[{"Name":"BenchmarkPut","Runs":1,"NsPerOp":1}]}]}`)
	require.Len(t, one.Runs, 1)
}

// A table as programs write it, and as a German spreadsheet saves it.
func TestHistoryOfTables(t *testing.T) {
	const plain = `benchmark,unit,value,commit,date,package
Put,ns/op,210.5,aaaaaaa,2026-01-02,example.org/a
Put,allocs/op,3,aaaaaaa,2026-01-02,example.org/a
Put,ns/op,211,aaaaaaa,2026-01-02,example.org/a
Put,ns/op,190,bbbbbbb,2026-01-02,example.org/a
`
	h := read(t, "kept.txt", plain)
	require.Len(t, h.Runs, 2)
	require.Equal(t, "pkg: example.org/a\nBenchmarkPut\t1\t210.5 ns/op\t3 allocs/op\nBenchmarkPut\t1\t211 ns/op\nPASS\n", string(h.Runs[0].Text))
	require.Equal(t, "bbbbbbb", h.Runs[1].Commit, "runs of a day keep their order")

	german := strings.ReplaceAll(strings.ReplaceAll(strings.ReplaceAll(plain, ",", ";"), "210.5", `"210,5"`), "\n", "\r\n") + ";;;;;\r\n"
	for name, file := range map[string]string{
		"CRLF": german, "byte-order mark": "\ufeff" + german, "UTF-16": wide(german), "tabs": strings.ReplaceAll(plain, ",", "\t"),
		"names in capitals": strings.Replace(plain, "benchmark,unit", `"Benchmark", Unit`, 1),
	} {
		require.Equal(t, h.Runs, read(t, "kept.csv", file).Runs, name)
	}
}

// Each table has the runs of its clean one.
func TestLayoutsOfTables(t *testing.T) {
	const head = "date,commit,benchmark,unit,value\n"
	for name, c := range map[string]struct{ file, clean string }{
		"Otava": {
			"time,commit,metric1,latency_ms\n2025.01.01 3:00:00 +0100,aaa0,154023,10.43\n2025.01.02 3:00:00 +0100,aaa1,,10.23\n",
			head + "2025-01-01T02:00:00Z,aaa0,metric1,metric1,154023\n2025-01-01T02:00:00Z,aaa0,latency_ms,latency_ms,10.43\n2025-01-02T02:00:00Z,aaa1,latency_ms,latency_ms,10.23\n",
		},
		"a column for each unit": {
			"Build;SHA;Test;Date;ns/op;allocs/op;Remarks\n17;1234567;Put;13.01.2026;1.200,5;3;ok\nTotal;;;;1.200,5;3;\n",
			head + "2026-01-13,1234567,Put,ns/op,1200.5\n2026-01-13,1234567,Put,allocs/op,3\n",
		},
		"units in cells, newest first": {
			"time,commit,p99,rows\n2026-01-03,bbbbbbb,1.2 s,1.1 Mil\n2026-01-02,aaaaaaa,900 ms,900 K\n",
			head + "2026-01-02,aaaaaaa,p99,p99_ms,900\n2026-01-02,aaaaaaa,rows,rows,9e5\n2026-01-03,bbbbbbb,p99,p99_ms,1200\n2026-01-03,bbbbbbb,rows,rows,11e5\n",
		},
		"units that change their scale": {
			head + "2026-01-02,aaaaaaa,Put,us/op,900\n2026-01-03,bbbbbbb,Put,ms/op,1.2\n2026-01-04,ccccccc,Put,us/op,2 ms\n",
			head + "2026-01-02,aaaaaaa,Put,us/op,900\n2026-01-03,bbbbbbb,Put,us/op,1200\n2026-01-04,ccccccc,Put,us/op,2000\n",
		},
		"a column of labels": {
			"date,commit,host,tps\n2026-01-02,aaaaaaa,a,1\n2026-01-02,aaaaaaa,b,2\n2026-01-03,bbbbbbb,a,3\n2026-01-03,bbbbbbb,b,4\n",
			head + "2026-01-02,aaaaaaa,tps/host=a,tps,1\n2026-01-02,aaaaaaa,tps/host=b,tps,2\n2026-01-03,bbbbbbb,tps/host=a,tps,3\n2026-01-03,bbbbbbb,tps/host=b,tps,4\n",
		},
		"a column of metrics": {
			"timestamp,revision,test,metric,value\n1767312000,aaaaaaa,Put,throughput,5\n1767312000,aaaaaaa,Put,latency,7\n",
			head + "2026-01-02,aaaaaaa,Put,throughput,5\n2026-01-02,aaaaaaa,Put,latency,7\n",
		},
	} {
		got, want := read(t, "runs.csv", c.file), read(t, "runs.csv", c.clean)
		require.Empty(t, got.Problems, name)
		require.Len(t, got.Runs, len(want.Runs), name)
		for i, r := range want.Runs {
			require.Equal(t, []any{r.Commit, r.Time, string(r.Text)}, []any{got.Runs[i].Commit, got.Runs[i].Time, string(got.Runs[i].Text)}, name)
		}
	}
	require.Equal(t, "Unit latency better=lower\nBenchmarkPut\t1\t900 ns/op\t2 ms/op\t7 latency\nPASS\n",
		string(read(t, "runs.csv", head+"2026-01-02,aaaaaaa,Put,ns/op,900\n2026-01-02,aaaaaaa,Put,ms/op,2\n2026-01-02,aaaaaaa,Put,latency,7\n").Runs[0].Text), "two metrics of a run")
}

// wide is a text as PowerShell saves it.
func wide(text string) string {
	file := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text)) {
		file = binary.LittleEndian.AppendUint16(file, u)
	}
	return string(file)
}

func TestMalformedHistories(t *testing.T) {
	const header = "date,commit,benchmark,unit,value\n"
	for _, c := range []struct{ name, file, want string }{
		{"data.js", "window.BENCHMARK_DATA = {\n\"entries\": {\n\"Go\": [", "line 3: unexpected end of JSON input"},
		{"data.js", "window.BENCHMARK_DATA = {\n\"entries\": [\n]}", "line 2: [: expected an object"},
		{"data.js", "window.BENCHMARK_DATA =\n{\"entries\": {\"Go\":\n 3}}", "line 3: 3: expected an array"},
		{"x.csv", "date,build,name,unit,value\n2026-03-04,1,Put,ns/op,1\n", "line 1: no column commit: expected date, commit, and either benchmark, unit and value, or a column for each metric"},
		{"x.csv", header + "03/04/2026,aaaaaaa,Put,ns/op,1\n", `line 2: date "03/04/2026" may be 3 April 2026 or 4 March 2026: expected the year first, as in 2026-04-03`},
		{"x.csv", "\n" + header + "2026-03-04,aaaaaaa,Put,ns/op,1 MB\n", `line 3: value 1 MB: expected a unit that converts to ns/op`},
		{"x.csv", header + "2026-03-04,aaaaaaa,,ns/op,1\n", "line 2: no benchmark: expected its name"},
		{"x.csv", header + "2026-03-04,\"aaaaaaa\" b,Put,ns/op,1\n", `line 2: "aaaaaaa\" b,Put,ns/op,1": a quote is not closed: expected one at the end of the cell`},
	} {
		h, err := Read(c.name, []byte(c.file))
		require.Nil(t, h)
		require.EqualError(t, err, c.want)
	}
	h := read(t, "data.js", strings.Replace(strings.Replace(actionPage, "1699999000123", `"yesterday"`, 1), `"22222`, `"v2`, 1))
	require.Len(t, h.Runs, 1)
	require.Len(t, h.Problems, 2)
	require.EqualError(t, h.Problems[0], "line 8: date is of the JSON type string: expected a number")
	require.EqualError(t, h.Problems[1], `line 14: a run of "v222222222222222222222222222222222222": expected a commit, 7 to 64 hexadecimal digits`)
}

// What go test printed is left to its own reader.
func TestBenchmarkTextIsNoHistory(t *testing.T) {
	for _, file := range []string{
		"", "goos: linux\nBenchmarkX 1 1 ns/op\n", `{"Time":"2026-01-01T00:00:00Z","Action":"start","Package":"a"}` + "\n" + `{"Action":"output"}`,
		"steps: begin, commit, end\nBenchmarkX-2   \t  10\t  1.5 ns/op\n", "[]", "{}", "\x1f\x8b", "a,b\nbenchmark,value\n",
	} {
		h, err := Read("results.txt", []byte(file))
		require.NoError(t, err)
		require.Nil(t, h, "%q", file)
	}
}

func FuzzRead(f *testing.F) {
	f.Add("data.js", []byte(actionPage))
	f.Add("x.csv", []byte("date,commit,benchmark,unit,value\n2026-03-04,aaaaaaa,Put,ns/op,1\n"))
	f.Add("x.json", []byte(`[{"Version":"3333333","Date":1700000000,"Suites":[{"Benchmarks":[{"Name":"BenchmarkPut","NsPerOp":1}]}]}]`))
	f.Fuzz(func(t *testing.T, name string, file []byte) {
		h, err := Read(name, file)
		if err != nil || h == nil {
			return
		}
		for i, r := range h.Runs {
			if i > 0 && !r.Time.After(h.Runs[i-1].Time) {
				t.Fatalf("%v after %v", r.Time, h.Runs[i-1].Time)
			}
			if !strings.HasSuffix(string(r.Text), "\nPASS\n") {
				t.Fatalf("%q", r.Text)
			}
		}
	})
}

func TestTablesAsSpreadsheetsSaveThem(t *testing.T) {
	const table = "date;commit;benchmark;unit;value\n2026-01-02;aaaaaaa;Put;ns/op;5\n"
	for _, text := range []string{strings.ReplaceAll(table, "\n", "\r"), "sep=;\r\n" + table} {
		h, err := Read("runs.csv", []byte(text))
		require.NoError(t, err, "%q", text)
		require.Len(t, h.Runs, 1)
		require.Contains(t, string(h.Runs[0].Text), "BenchmarkPut\t1\t5 ns/op")
	}
}

// Beside a decimal comma, a point separates thousands. Without one it is a decimal point.
func TestPointsInTablesWithSemicolons(t *testing.T) {
	const table = "date;commit;benchmark;unit;value\n2026-01-02;aaaaaaa;Put;ns/op;5.009\n"
	require.Contains(t, string(read(t, "runs.csv", table).Runs[0].Text), "\t5.009 ns/op")
	text := string(read(t, "runs.csv", table+"2026-01-02;aaaaaaa;Get;ns/op;1.234,5\r\n").Runs[0].Text)
	require.Contains(t, text, "\t5009 ns/op")
	require.Contains(t, text, "\t1234.5 ns/op")
}
