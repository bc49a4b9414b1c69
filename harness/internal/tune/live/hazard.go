package live

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
)

// maxKeyBytes is far below the 2,704 bytes beyond which PostgreSQL refuses a row for a B-tree: tomorrow's values may be longer than today's.
const maxKeyBytes = 1000

var (
	// call and cast match SQL without literals. A cast of a literal is computed once.
	call = regexp.MustCompile(`([\w?]+)\(`)
	cast = regexp.MustCompile(`[^?]::([\w?]+)`)
	// arithmetic can overflow, or divide by zero.
	arithmetic = regexp.MustCompile(` [-+*/%^] `)

	// totalFunctions and totalCasts accept every value. No string can be cast to a date in an index.
	totalFunctions = []string{"lower", "upper", "btrim", "ltrim", "rtrim", "length", "md5", "reverse", "left", "right", "coalesce", "date_trunc", "to_tsvector"}
	totalCasts     = []string{"text", "bpchar", "date"}
)

// hazard returns why a candidate is left to the user, or "". An index that raises an error for a new row makes that write fail, and
// pg_stat_statements does not count failed statements.
func (c *Candidate) hazard() string {
	if c.KeyBytes > maxKeyBytes {
		return fmt.Sprintf("a key has %d bytes, and the write of a much longer one would fail", c.KeyBytes)
	}
	for _, x := range c.Indexes {
		if x.Extension != "" {
			return "it needs the extension " + x.Extension
		}
		sql := strings.ToLower(sqllex.WithoutLiterals(strings.Join(x.Keys, ", ") + ", " + x.Where))
		hasOtherThan := func(pattern *regexp.Regexp, names []string) bool {
			return slices.ContainsFunc(pattern.FindAllStringSubmatch(sql, -1), func(m []string) bool { return !slices.Contains(names, m[1]) })
		}
		if hasOtherThan(call, totalFunctions) || hasOtherThan(cast, totalCasts) || arithmetic.MatchString(sql) {
			return "its expression may raise an error for a new row, whose write would then fail"
		}
	}
	return ""
}
