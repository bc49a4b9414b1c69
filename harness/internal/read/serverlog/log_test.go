package serverlog

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

// line returns a record of a log.
func line(clock, session, severity, message, more string) string {
	return fmt.Sprintf(`{"timestamp":"2026-03-29 %s","user":"u","dbname":"shop","session_id":%q,"session_start":"2026-03-29 01:59:58 CET","error_severity":%q,"message":%q%s}`+"\n", clock, session, severity, message, more)
}

func write(t *testing.T, name string, text []byte) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, text, 0o600))
	return path
}

// read returns what the log says, one entry a line. Records may have 1000 bytes.
func read(t *testing.T, paths ...string) (all []string, l *Log) {
	l, err := Open(paths...)
	require.NoError(t, err)
	defer l.Close()
	l.objects.most = 1000
	for {
		e, err := l.Next()
		if errors.Is(err, io.EOF) {
			return all, l
		}
		require.NoError(t, err)
		text := fmt.Sprintf("%v %s", e.At, e.Session)
		if e.Statement != nil {
			text += " " + e.Statement.SQL
		}
		if e.Failed != "" {
			text += " failed: " + e.Failed
		}
		all = append(all, text)
	}
}

func TestLogEncodings(t *testing.T) {
	text := line("01:59:59.500 CET", "a.1", "LOG", "statement: select 1", "") +
		line("01:59:59.750 CET", "a.2", "LOG", "statement: select '{\"\\'", "") +
		line("03:00:00.000 CEST", "a.1", "ERROR", "no", `,"statement":"select 1"`) +
		line("03:00:01.250 CEST", "a.1", "LOG", "duration: 0.1 ms", "")
	want := []string{"0s a.1 select 1", `250ms a.2 select '{"\'`, "250ms a.1 failed: select 1", "1.5s a.1"}

	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte(text))
	require.NoError(t, z.Close())
	wide := []byte{}
	for _, u := range utf16.Encode([]rune("\ufeff" + text)) {
		wide = append(wide, byte(u), byte(u>>8))
	}
	jq := "[" + strings.NewReplacer(`,"`, ",\n  \"", "}\n", "\n},\n").Replace(text) + "]"
	for name, file := range map[string][]byte{
		"plain": []byte(text), "windows": []byte("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")), "gzip": packed.Bytes(), "utf-16": wide, "jq": []byte(jq),
	} {
		got, l := read(t, write(t, "log.json", file))
		require.Equal(t, want, got, name)
		broken, tooLong := l.Broken()
		require.Zero(t, broken+tooLong, name)
	}
}

// What a crash or a full disk left of a record is counted, and the next one is read.
func TestBrokenRecords(t *testing.T) {
	whole := line("01:59:59.500 CET", "a.1", "LOG", "statement: select 1", "")
	text := whole[:80] + "\n" + whole + whole[:len(whole)-10] + "\n" + `{"a":1,` + whole + strings.Replace(whole, "select", strings.Repeat("x", 1000), 1) + whole + `{"timestamp":"yesterday"}` + whole[:50]
	got, l := read(t, write(t, "log.json", []byte(text)))
	require.Equal(t, []string{"0s a.1 select 1", "0s a.1 select 1", "0s a.1 select 1"}, got)
	broken, tooLong := l.Broken()
	require.Equal(t, 5, broken)
	require.Equal(t, 1, tooLong)

	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte(whole))
	require.NoError(t, z.Flush())
	for name, file := range map[string][]byte{"no beginning": []byte(whole[50:] + whole), "gzip ends between records": packed.Bytes()} {
		got, l = read(t, write(t, "log.json", file))
		broken, _ = l.Broken()
		require.Equal(t, []int{1, 1}, []int{len(got), broken}, name)
	}

	_, err := Open(write(t, "x.json", []byte("2026-03-29 LOG:  statement: select 1")))
	require.ErrorContains(t, err, "no record of a log: expected what PostgreSQL writes with log_destination = jsonlog")
}

// Files that were rotated are read by their time, whatever their names.
func TestRotatedFiles(t *testing.T) {
	monday := write(t, "mon.json", []byte(line("10:00:00.000 CEST", "a.1", "LOG", "statement: select 1", "")))
	sunday := write(t, "sun.json", []byte(line("09:00:00.000 CEST", "a.1", "LOG", "statement: select 2", "")))
	got, _ := read(t, monday, sunday)
	require.Equal(t, []string{"0s a.1 select 2", time.Hour.String() + " a.1 select 1"}, got)
}

func TestStatements(t *testing.T) {
	text := func(values ...string) (all [][]byte) {
		for _, v := range values {
			if v == "null" {
				all = append(all, nil)
			} else {
				all = append(all, []byte(v))
			}
		}
		return all
	}
	for _, x := range []struct {
		message, detail string
		want            *Statement
	}{
		{"duration: 0.123 ms", "", nil},
		{"duration: 0.123 ms  parse <unnamed>: select $1", "", nil},
		{"duration: 0.123 ms  bind p: select $1", "parameters: $1 = '1'", nil},
		{"execute fetch from p/c: select 1", "", nil},
		{"connection authorized: user=u database=d", "", nil},
		{"duration: 12.3 ms  statement: select ' ms  '", "", &Statement{SQL: "select ' ms  '"}},
		{"statement: execute p(1)", "prepare: prepare p as select $1", &Statement{SQL: "execute p(1)", Prepare: "prepare p as select $1"}},
		{"execute <unnamed>: select $1, $2, $3", "parameters: $1 = 'it''s, $2 = ', $2 = NULL, $3 = ''", &Statement{SQL: "select $1, $2, $3", IsExtended: true, Parameters: text("it's, $2 = ", "null", "")}},
		{"execute S_1/C_2: select $1", "Parameters: $1 = 'abc...'", &Statement{SQL: "select $1", IsExtended: true, Name: "S_1", Parameters: text("abc..."), MayBeCut: true}},
		{"execute p: select $1", "", &Statement{SQL: "select $1", IsExtended: true, Name: "p", Lacks: Parameters}},
		{"execute p: create function f(int) returns int as 'select $1' language sql", "", &Statement{SQL: "create function f(int) returns int as 'select $1' language sql", IsExtended: true, Name: "p"}},
		{"statement: /* app */ COPY t (a)\nFROM STDIN;", "", &Statement{SQL: "/* app */ COPY t (a)\nFROM STDIN;", Lacks: CopyData}},
		{"statement: copy t to stdout", "", &Statement{SQL: "copy t to stdout"}},
		{"fastpath function call: \"lo_open\" (OID 952)", "", &Statement{Lacks: FastPath}},
	} {
		require.Equal(t, x.want, parseStatement(x.message, x.detail), x.message)
	}
}
