package cli

import (
	"flag"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// badValue matches the error of package flag for an invalid value.
var badValue = regexp.MustCompile(`^invalid (?:boolean )?value (".*") for (?:flag )?-([^:]+): (.*)$`)

// explainFlagError converts an error of package flag to a message that says which values a flag accepts.
func explainFlagError(fs *flag.FlagSet, err error) string {
	text := err.Error()
	if name, ok := strings.CutPrefix(text, "flag provided but not defined: -"); ok {
		return fmt.Sprintf("--%s: no such flag", name)
	}
	if name, ok := strings.CutPrefix(text, "flag needs an argument: -"); ok {
		return fmt.Sprintf("--%s: expected a value after it", name)
	}
	m := badValue.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	value, unquoted := strconv.Unquote(m[1])
	f := fs.Lookup(m[2])
	if unquoted != nil || f == nil {
		return text
	}
	why := m[3]
	if g, ok := f.Value.(flag.Getter); ok {
		switch g.Get().(type) {
		case time.Duration:
			why = "expected a time such as 90s or 10m"
		case int, int64, uint, uint64:
			why = "expected a whole number such as " + exampleValue(f, "10")
		case float64:
			why = "expected a number such as " + exampleValue(f, "0.5")
		case bool:
			why = "expected no value, or true or false"
		}
	}
	return fmt.Sprintf("--%s %s: %s", f.Name, value, why)
}

// exampleValue returns the default of a flag, or other if the default is 0.
func exampleValue(f *flag.Flag, other string) string {
	if f.DefValue == "0" {
		return other
	}
	return f.DefValue
}
