package parse_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/parse"
)

// BEGIN, ATOMIC, CASE and END can all be names, so only their places tell where a body ends.
func TestSplitKeepsAtomicBodiesWhole(t *testing.T) {
	for _, first := range []string{
		"create function f() returns int begin atomic select 1 case; end",
		"create function f() returns int begin atomic select 1 end; select 2; end",
		"create or replace procedure p() begin atomic select case when true then 1 end; select t.end, 1 as case from t; end",
		"create procedure p() begin atomic end",
		"create procedure p() BEGIN /* ; */ ATOMIC ;; select 'end'; -- end\n END",
		"create function f(begin atomic) returns int return 1",
		"create view v as select begin atomic from t",
		"create table function (begin atomic)",
	} {
		sql := first + "; select 1; end"
		var texts []string
		for _, part := range parse.Split(sql) {
			texts = append(texts, strings.TrimSpace(sql[part.Start:part.End]))
		}
		require.Equal(t, []string{first, "select 1", "end"}, texts)
	}
}
