package replay

import (
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/read/serverlog"
)

// serverWide matches an outline with a statement whose effect is not confined to its database. In the body of a function, some
// keywords precede a statement as a semicolon does.
var serverWide = regexp.MustCompile(`(^|;| begin| then| else| loop) (alter system|(create|alter|drop) (database|role|user|group|tablespace|subscription|server)|` +
	`(drop|reassign) owned|grant|revoke|comment on (database|role|tablespace)|copy [^;]*(program|to (u & )?'))( |$)`)

// hasCode matches the outline of a statement whose strings may run.
var hasCode = regexp.MustCompile(`(^|;) (do|create (or replace )?(function|procedure)) `)

// IsServerWide reports whether SQL has an effect beyond its database.
func IsServerWide(sql string) bool { return isServerWide(sql, false) }

// isServerWide also searches the bodies of DO blocks and functions, and within a body the strings that it may execute.
func isServerWide(sql string, isBody bool) bool {
	// The outline has a space before each lexeme, lower case, and only the quote of a string or a name.
	var outline strings.Builder
	var texts []string
	for kind, text := range sqllex.All(sql) {
		switch kind {
		case sqllex.Space, sqllex.Comment:
			continue
		case sqllex.String:
			texts = append(texts, text)
			text = "'"
		case sqllex.QuotedName:
			text = `"`
		}
		outline.WriteString(" " + strings.ToLower(text))
	}
	if serverWide.MatchString(outline.String()) {
		return true
	}
	mayRunStrings := hasCode.MatchString(outline.String()) || (isBody && strings.Contains(outline.String(), " execute "))
	return mayRunStrings && slices.ContainsFunc(texts, func(text string) bool { return isServerWide(sqllex.Content(text), true) })
}

// lackOfConfinement is the reason why a trial skips a statement of a log.
const lackOfConfinement serverlog.Lack = "statements that change the server, and not only the database"

// confine marks a statement that a confined replay must skip.
func (rec *Recording) confine(e *serverlog.Entry) {
	if st := e.Statement; rec.IsConfined && st != nil && IsServerWide(st.SQL) {
		st.Lacks = lackOfConfinement
	}
}
