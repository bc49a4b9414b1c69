package textfmt_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

func TestTextFmtMarkdownNotifiesNoUser(t *testing.T) {
	for text, want := range map[string]string{
		"thanks @octo_cat!":                   "thanks `@octo_cat`!",
		"@org/team@other#3":                   "`@org/team@other#3`",
		"faster (#12), see a/b#7 and gh-8":    "faster (`#12`), see a/b`#7` and `gh-8`",
		"https://github.com/a/b/pull/9 *now*": "`https://github.com/a/b/pull/9` \\*now\\*",
		"`@a` \\@b":                           "\\``@a`\\` \\\\`@b`",
		"# a | @ b":                           "&#35; a \\| @ b",
		"&#64;a":                              "&amp;`#64`;a",
	} {
		require.Equal(t, want, textfmt.EscapeMarkdown(text))
	}
}
