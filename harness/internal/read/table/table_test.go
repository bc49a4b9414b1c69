package table

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

// describe returns the series of a file as "name unit: day=value ...", where the day counts from 12 May 2026.
func describe(file string) string {
	all, err := ReadSeries([]byte(file))
	if err != nil {
		return err.Error()
	}
	var list []string
	for _, s := range all {
		text := strings.TrimSpace(s.Name+" "+s.Unit) + ":"
		for _, p := range s.Points {
			text += fmt.Sprintf(" %g=%.10g", p.At.Sub(time.Date(2026, 5, 12, 0, 0, 0, 0, time.UTC)).Hours()/24, p.Value)
		}
		list = append(list, text)
	}
	return strings.Join(list, "; ")
}

func TestSpellingsOfOneSeries(t *testing.T) {
	const plain = "2026-05-12 1200.5\n2026-05-13 1300\n2026-05-15 1400\n"
	wide := "\xff\xfe"
	for _, u := range utf16.Encode([]rune(strings.ReplaceAll(plain, "\n", "\r\n"))) {
		wide += string([]byte{byte(u), byte(u >> 8)})
	}
	for _, file := range []string{
		plain, wide, "# loads\r2026-05-15,1400\r2026-05-12,1200.5\r2026-05-13, 1300\r",
		"2026-05-12 00:00:00  1200.5\n2026-05-13 00:00:00  1300\n2026-05-15 00:00:00  1400\n",
		"\ufeffLoad of the shop\n\ntime;tps\n2026-05-12;1.200,5\n2026-05-13;1.300\n2026-05-14;\n2026-05-15;1 400\n;\n",
		"sep=,\n\"Time\",\"tps\"\n2026-05-12 00:00:00,\"1,200.5\"\n2026-05-13 00:00:00,1.3 K\n2026-05-14 00:00:00,null\n2026-05-15 00:00:00,1.4K ops/s\n",
		"20260512|1200.5\n20260513|1300\n20260515|1400\n",
		"  day | tps\n-----+-----\n 2026-05-12 00:00:00+00 | 1200.5\n 2026-05-13 00:00:00+00 |   1300\n 2026-05-15 00:00:00+00 |   1400\n(3 rows)\n\n",
		"| day | tps |\n|---|--:|\n| 12 May 2026 | 1200.5 |\n| May 13, 2026 | 1300 |\n| Fri, 15 May 2026 00:00:00 GMT | 1400 |\n",
		"1778544000000\t1200.5\n1778630400\t1,300\n1778803200000000000\t1400\n",
		"Exported,2026-06-01\nDetails,Values\nday,tps\n,-\n5/12/2026 12:00 AM,1200.5\n5/13/2026,1.3E+3\n5/14/2026,#DIV/0!\n5/15/2026,１４００\nTotal,3900.5\nSource: the shop\n",
		"```\ntps,date,note\n1200.5,12/05/2026,\n1300,13/05/2026,\"sale,\nagain\"\n1400,15/05/2026,\n```\n",
		",date,tps\n0,46154,1200.5\n1,46155,1300\n2,46157,1400\n",
		"date,time,commit,tps\n2026-05-12,0:00,1234567,1200.5\n2026-05-13,0:00,7654321,1300\n2026-05-15,02:00 +0200,00abcde,1400\n",
		"Id,m1\nStatusCode,Complete\nMessages,\nFull label,AWS/RDS tps\nLabel,tps\n2026/05/15 00:00:00,1400\n2026/05/13 00:00:00,1300\n2026/05/12 00:00:00,1200.5\n",
		`{"status":"success","data":{"resultType":"matrix","result":[{"metric":{},"values":[[1778544000,"1200.5"],[1778630400,"1300"],[1778716800,"NaN"],[1778803200,"1400"]]}]}}`,
		`{"Label":"tps","Datapoints":[{"Timestamp":"2026-05-15T00:00:00Z","Sum":1400,"Unit":"Count"},{"Timestamp":"2026-05-12T02:00:00+02:00","Sum":1200.5},{"Timestamp":1778630400.0,"Sum":1300}]}`,
		`{"MetricDataResults":[{"Id":"m1","Timestamps":["2026-05-15T00:00:00+00:00"],"Values":[1400],"StatusCode":"PartialData"},
		  {"Id":"m1","Timestamps":["2026-05-13T00:00:00+00:00","2026-05-12T00:00:00+00:00"],"Values":[1300,1200.5],"StatusCode":"Complete"}],"Messages":[]}`,
	} {
		require.Regexp(t, `^[^;:]*: 0=1200.5 1=1300 3=1400$`, describe(file), file)
	}
}

func TestUnitsAndLabels(t *testing.T) {
	for file, want := range map[string]string{
		"Time,p99\n2026-05-12,610 ms\n2026-05-13,1.19 s\n2026-05-14,2 min":                                                         "p99 s: 0=0.61 1=1.19 2=120",
		"Time,p99\n2026-05-12,610 ms\n2026-05-13,620ms\n2026-05-14,0":                                                              "p99 ms: 0=610 1=620 2=0",
		"Time,p50,p99\n2026-05-12,500 µs,1.5 s":                                                                                    "p50 s: 0=0.0005; p99 s: 0=1.5",
		"Time,p99 (ms)\n2026-05-12,610\n2026-05-13,1.19 s":                                                                         "p99 (ms) ms: 0=610 1=1190",
		"Time,size\n,GB\n2026-05-12,900\n2026-05-13,1.2 TB":                                                                        "size GB: 0=900 1=1200",
		"Time,size\n2026-05-12,900\n2026-05-13,1.5 KiB\n2026-05-14,2 GB":                                                           "size B: 0=900 1=1536 2=2000000000",
		"Time,rows,cpu\n2026-05-12,990 K,5%\n2026-05-13,1.2 Mil,7.5 %\n2026-05-14,2 Bil,":                                          "rows: 0=990000 1=1200000 2=2000000000; cpu %: 0=5 1=7.5",
		"time,value,unit\n2026-05-12,900,ms\n2026-05-13,1.1,s":                                                                     "value s: 0=0.9 1=1.1",
		"time,read_mb_s,wait_s\n2026-05-12,5,6":                                                                                    "read_mb_s: 0=5; wait_s s: 0=6",
		"2026-05-12;996\n2026-05-13;1.002":                                                                                         "column 2: 0=996 1=1002",
		"2026-05-12;996 ms\n2026-05-13;1.002 s":                                                                                    "column 2 s: 0=0.996 1=1.002",
		"2026-05-12,996\n2026-05-13,1.002":                                                                                         "column 2: 0=996 1=1.002",
		"2026-05-12\t0,5\n2026-05-13\t1,002":                                                                                       "column 2: 0=0.5 1=1.002",
		"bytes,time\n1500000000,1778544000\n1600000000,1778630400":                                                                 "bytes bytes: 0=1500000000 1=1600000000",
		"01.06.2026,1\n02.06.2026,2":                                                                                               "column 2: 20=1 21=2",
		"Series;Time;Value\na;2026-05-12;1\na;2026-05-13;2\nb;2026-05-12;3\nb;2026-05-13;null":                                     "a: 0=1 1=2; b: 0=3",
		"time,code,n\n2026-05-12,200,1\n2026-05-12,500,2\n2026-05-13,200,3\n2026-05-13,500,4":                                      `n{code="200"}: 0=1 1=3; n{code="500"}: 0=2 1=4`,
		"time,host,n\n2026-05-12,a,1\n2026-05-13,b,2\n2026-05-14,a,3\n2026-05-15,b,4":                                              `n{host="a"}: 0=1 2=3; n{host="b"}: 1=2 3=4`,
		"time,state,n\n2026-05-12,ok,1\n2026-05-13,sale,2\n2026-05-14,ok,3\n2026-05-15,sale,4":                                     "n: 0=1 1=2 2=3 3=4",
		"Time,a\n2026-05-12,1\n\nTime,b\n2026-05-12,2\nTime,a\n2026-05-13,3":                                                       "a: 0=1 1=3; b: 0=2",
		"Time,a,Time,b\n2026-05-12,1,2026-05-12,2\n2026-05-13,1,2026-05-13,2":                                                      "a: 0=1 1=1; b: 0=2 1=2",
		"Time,a,Time,b\n2026-05-12,1,2026-05-13,2\n2026-05-13,3,2026-05-14,4\n,,2026-05-15,5":                                      "a: 0=1 1=3; b: 1=2 2=4 3=5",
		`{"Label":"L","Datapoints":[{"Timestamp":"2026-05-12","Maximum":2,"ExtendedStatistics":{"p99":1},"Unit":"Milliseconds"}]}`: "L Maximum Milliseconds: 0=2; L p99 Milliseconds: 0=1",
	} {
		require.Equal(t, want, describe(file), file)
	}
}

func TestDoubtsAreErrors(t *testing.T) {
	for file, want := range map[string]string{
		"":                                                             "line 1: no values",
		"time,tps\nsoon,1\n":                                           `line 2: "soon,1": neither it nor a later line has a time`,
		"time,tps\n05/04/2026,1\n":                                     `line 2: date "05/04/2026" may be 5 April 2026 or 4 May 2026: expected the year first`,
		"26/05/12,1\n26/05/13,1\n":                                     `line 1: date "26/05/12" may be 26 May 2012 or 12 May 2026`,
		"13/05/2026,1\n05/14/2026,1\n":                                 `line 2: date "05/14/2026" has day and month in another order`,
		"time,tps\n2026-13-01,1\n2026-05-12,1\n":                       `line 2: date "2026-13-01": expected one such as`,
		"2026-05-12,1\nyesterday,2\n":                                  `line 2: date "yesterday"`,
		"2026-05-12,1\n2026-05-13 10:00 CST,2\n":                       `line 2: date "2026-05-13 10:00 CST"`,
		"2026-05-12,1\n2026-05-13,many\n":                              `line 2: value "many": expected a number`,
		"time,tps\n2026-05-12,many\n":                                  `line 2: value "many": expected a number`,
		"2026-05-12\t1,200\n":                                          `line 1: value "1,200" may be 1.2 or 1200`,
		"2026-05-12;0,5\n2026-05-13;0.5\n2026-05-14;1.200":             `line 3: value "1.200" may be 1.2 or 1200`,
		"time,tps\n2026-05-12,1,200\n":                                 `line 2: "2026-05-12,1,200" has more cells than the header in line 1`,
		"2026-05-12,1,\"a\n2026-05-13,2,b\"\n":                         `line 1: "a": a quote is not closed`,
		"2026-05-12,5 ms\n2026-05-13,1 s\n2026-05-14,7\n":              "line 3: value 7 has no unit, and others are in ms and s",
		"2026-05-12,5 ms\n2026-05-13,1 GB\n":                           "line 2: value 1 GB: expected a unit that converts to ms",
		`{"data":{"resultType":"vector"}}`:                             `"vector": expected the answer to a range query`,
		`{"MetricDataResults":[],"NextToken":"x"}`:                     "only one page",
		`{"MetricDataResults":[{"Id":"m1","StatusCode":"Forbidden"}]}`: `"m1" has the status "Forbidden"`,
	} {
		require.Contains(t, describe(file), want, file)
	}
}

func TestParseValue(t *testing.T) {
	for _, c := range []struct {
		text, unit string
		want       float64
	}{{"500GB", "", 5e11}, {"500GB", "gb", 500}, {"1.5s", "ms", 1500}, {"500ms", "s", 0.5}, {"800", "ms", 800}, {"2K", "ms", 2000}, {"1,200", "", 1200}, {"5 req/s", "ops/s", 5}} {
		v, err := ParseValue(c.text, c.unit)
		require.NoError(t, err)
		require.Equal(t, c.want, v, "%+v", c)
	}
	_, err := ParseValue("full", "")
	require.ErrorContains(t, err, `value "full"`)
}

func FuzzReadSeries(f *testing.F) {
	f.Add("Title\ntime;host;p99 (ms)\n12.05.2026 10:00;a;1,5 s\ntime;host;b\n2026-05-13;b;1.002\nTotal;;3\n")
	f.Add("Time,a,Time,b\n46154,1,2026-05-13,2\n")
	f.Add(`{"Datapoints":[{"Timestamp":1778630400,"ExtendedStatistics":{"p99":1}}]}`)
	f.Fuzz(func(t *testing.T, file string) {
		all, err := ReadSeries([]byte(file))
		require.Equal(t, err == nil, len(all) > 0)
	})
}

func TestRareSpellingOfALabelIsNoSeries(t *testing.T) {
	for _, rare := range []string{"Café", "cafe\u0301", "café."} {
		all, err := ReadSeries([]byte("time,host,n\n" + strings.Repeat("2026-05-12,café,1\n2026-05-12,cafes,1\n", 10) + "2026-05-13," + rare + ",1\n"))
		require.NoError(t, err)
		require.Len(t, all, 2, rare)
	}
}

func TestJSONIsFoundInPastedText(t *testing.T) {
	const (
		matrix = `[{"metric":{"__name__":"tps"},"values":[[1778544000,"1200"],[1778630400,"1300"]]}]`
		answer = "{\n \"status\": \"success\",\n \"data\": {\"resultType\": \"matrix\", \"result\": " + matrix + "}\n}\n"
		table  = "time,tps\n2026-05-12,1200\n2026-05-13,1300\n"
	)
	for _, file := range []string{
		answer, "```json\n" + answer + "```\n", "Last week:\r\n\r\n~~~\r\n" + matrix + "\r\n~~~\r\nIs that enough?", "`" + matrix + "`", "```json " + matrix + "```",
		"# exported on 2026-05-14\n" + answer, "// from Prometheus\n" + answer + "// the end\n", "/* two\n days */\n" + answer, "<!-- tps -->\n" + answer,
		strings.Replace(answer, "\n", "\n // the \"shop\"\n", 1), "> " + strings.ReplaceAll(answer, "\n", "\n> "), "    " + matrix,
		"$ curl -i 'db:9090/api/v1/query_range?query={job=\"db\"}'\nHTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n" + matrix + "me@db:~$ ",
		"```csv\n" + table + "```\n", table + "{\"exported\": true}\n",
	} {
		require.Equal(t, "tps: 0=1200 1=1300", describe(file), file)
	}
	for file, want := range map[string]string{
		"```\n" + strings.TrimSuffix(answer, "}\n") + "```\n":        "line 5: not the JSON of Prometheus or CloudWatch: invalid character '`'",
		"# cut off\n" + matrix[:40]:                                  "line 2: not the JSON of Prometheus or CloudWatch: unexpected EOF",
		answer + "\n" + answer:                                       "line 6: a second JSON document",
		matrix + matrix:                                              "line 1: a second JSON document",
		"```\n{\"status\": \"error\", \"error\": \"bad step\"}\n```": `"bad step"`,
	} {
		require.Contains(t, describe(file), want, file)
	}
}
