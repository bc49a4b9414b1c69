package serverlog

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// What looks like a parameter or a COPY inside a literal does not keep a statement from its replay.
func TestLiteralsAreNoSyntax(t *testing.T) {
	for sql, want := range map[string]Lack{
		`insert into t values ('costs $5')`: "", `select E'it\'s $1', $$ $2 $$, $a$ $$ $3 $a$`: "", `select "$1", a$1, é$1 -- $2`: "", `select /* /* */ $1 */ 1`: "",
		`prepare p as select $1`: "", `insert into t values ('a; copy t from stdin')`: "", `copy (select 'from stdin', 1 /* from stdin */) to stdout`: "",
		`select '$1', $1`: Parameters, `select 'a\', 1+$1`: Parameters, `select date'1', $1`: Parameters, `select ';'; /* a */ COPY t FROM STDIN`: CopyData,
	} {
		assert.Equal(t, want, parseStatement("execute <unnamed>: "+sql, "").Lacks, sql)
	}
}

func TestBytesOfAnotherEncodingSurvive(t *testing.T) {
	require.Equal(t, "caf\xe9\n\x80", parseJSON([]byte("{\"message\":\"caf\xe9\\n\x80\"}")).Message)
	require.Equal(t, "café", parseJSON([]byte(`{"message":"café"}`)).Message)
}
