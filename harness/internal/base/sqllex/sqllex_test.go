package sqllex_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
)

func TestSQLLexLexemesEndWhereTheServerEndsThem(t *testing.T) {
	for _, want := range []string{
		`/* a /* b */ ' */|x`, "-- ' /*|\r\n |x", `/*/ open`,
		`'it''s \'|;`, `E'\'; \\'|;`, `type|'\'|;`, "e'a' -- '\n '\\''|;", `E'a'| |'\'|;`, `"a"";'"|.|b`, `'open; `,
		`$$it's$$|;`, `$a$ $$ $b$ $a$|;`, `a$$|;|$1|$$;$$`, `$|a|;`, `$$`, `1.5e3|+|é1`,
	} {
		var got []string
		for _, text := range sqllex.All(strings.ReplaceAll(want, "|", "")) {
			got = append(got, text)
		}
		assert.Equal(t, want, strings.Join(got, "|"))
	}
}

func TestSQLLexContent(t *testing.T) {
	for text, want := range map[string]string{`'a''\n'`: `a'\n`, `E'\'''\\n\n'`: "''\\n\n", `$a$'$$'$a$`: `'$$'`, `'`: "", `E'`: "", `$$open`: "open"} {
		assert.Equal(t, want, sqllex.Content(text), text)
	}
}
