package plpgsql

import (
	_ "embed"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// conditions has a line for each condition name of PostgreSQL 15: the name and its SQLSTATEs.
//
//go:embed conditions.txt
var conditions string

// ConditionCodes returns the SQLSTATEs of a condition, which is a name such as unique_violation or a code. A few names
// have two, of which RAISE uses the first. It returns nil for an unknown name.
func ConditionCodes(condition string) (codes []sqlstate.Code) {
	if len(condition) == 5 && strings.ToUpper(condition) == condition {
		return []sqlstate.Code{sqlstate.Code(condition)}
	}
	for line := range strings.Lines(conditions) {
		if name, list, _ := strings.Cut(line, " "); name == condition {
			for code := range strings.FieldsSeq(list) {
				codes = append(codes, sqlstate.Code(code))
			}
			break
		}
	}
	return codes
}
