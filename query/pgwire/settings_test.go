package pgwire_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/pgwire"
)

// A SET shares the fate of the text or the pipeline that it is in. The client is told, and values are formatted accordingly.
func TestFailedBatchUndoesSet(t *testing.T) {
	t.Parallel()
	s := serve(t, boot(t), pgwire.Options{})
	const set = "set timezone = 'Asia/Tokyo'; "
	for sql, kept := range map[string]bool{
		set + "select 1":                                      true,
		set + "commit; select 1/0":                            true,
		set + "begin; commit; select 1/0":                     true,
		set + "begin isolation level repeatable read; commit": true,
		set + "select 1/0":                                    false,
		set + "set no_such_setting = 1":                       false,
		set + "select from no_such_table":                     false,
		set + "rollback":                                      false,
		set + "begin; rollback":                               false,
		"select 1; " + set + "select 1/0":                     false,
		"set local timezone = 'Asia/Tokyo'; show timezone":    false,
		"select 1 / (length(set_config('timezone', 'Asia/Tokyo', false)) - 10)": false,
	} {
		var pipeline messages
		for one := range strings.SplitSeq(sql, "; ") {
			pipeline = append(pipeline, extended(one)...)
		}
		for _, sent := range []messages{simple(sql), slices.Concat(pipeline, syncMessage)} {
			c, zone, hour := s.connectRaw(t), "UTC", "00:00:00+00"
			if kept {
				zone, hour = "Asia/Tokyo", "09:00:00+09"
			}
			got := "TimeZone=UTC, " + c.exchange(sent)
			require.True(t, strings.HasPrefix(got[strings.LastIndex(got, "TimeZone="):], "TimeZone="+zone), "%s: %s", sql, got)
			require.Equal(t, zone+", SHOW, 2020-01-01 "+hour+", SELECT 1, I", c.exchange(simple("show timezone; select timestamptz '2020-01-01 00:00Z'")), sql)
		}
	}
	c := s.connectRaw(t)
	require.Contains(t, c.exchange(simple("set local app.tenant = 7; select current_setting('app.tenant')")), "7, SELECT 1")
	require.Equal(t, "SET, 25006, I", c.exchange(simple("set transaction read only; create table t (a int)")))
}
