package sqlshell

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestComplete(t *testing.T) {
	for text, want := range map[string]bool{
		"select 1;": true, "select 1; ": true, "select 1": false, "select ';": false, "select ';';": true, "select 1; -- done": true,
		"select 1; select": false, "select $a$;": false, "/* ;": false, `select ";";`: true,
	} {
		require.Equal(t, want, endsWithStatement(text), text)
	}
}

func TestScriptEncodings(t *testing.T) {
	for in, want := range map[string]string{
		"": "", ";": ";", "'a\u00a0\ufeff\r\n\ufffd'": "'a\u00a0\ufeff\r\n\ufffd'", "\xef\xbb\xbfaé": "aé", "\xff\xfea\x00\xe9\x00": "aé", "\xfe\xff\x00a\x00\xe9": "aé",
	} {
		text, err := readScript(strings.NewReader(in))
		require.NoError(t, err)
		require.Equal(t, want, text)
	}
	for _, in := range []string{"a\xff", "\xef\xbb\xbfa\xff", "\xff\xfe\x00\xd8a\x00", "\xff\xfea", "select\x00", "a\x00b\x00", "\x00a\x00b", "\xff\xfe\x00\x00a\x00\x00\x00"} {
		_, err := readScript(strings.NewReader(in))
		require.ErrorContains(t, err, "save the file as UTF-8")
	}
}
