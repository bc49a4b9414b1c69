package sqlload

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// loadTerminals runs the terminals of orderentry in virtual time. Each script keeps its inputs, and has one statement in place of its
// transaction: its name, terminal, warehouse and district.
func loadTerminals(t *testing.T, s mockServer, args ...string) (string, *loadresult.Result) {
	data, err := os.ReadFile("../../drive/workload/standard/orderentry.load")
	require.NoError(t, err)
	text := regexp.MustCompile(`\[(setup|rows|finish|checks)[^[]*`).ReplaceAllString(string(data), "")
	text = regexp.MustCompile(`(?s)(\[script (\S+)\].*?)begin;[^[]*`).ReplaceAllString(text, "$1$2 :terminal :w :d ;\n")
	file := filepath.Join(t.TempDir(), "inputs.load")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return loadMock(t, s.dial, append([]string{file + "/terminals", "-s=20", "-D=d=0"}, args...)...)
}

// TPC-C 5.11, clauses 2.4.1.1, 2.8.1.1, 4.1.3, 4.2.2 and 5.2.5, as the server sees them.
func TestTerminalsFollowSpecification(t *testing.T) {
	type entry struct {
		script              string
		warehouse, district int
		at                  time.Time
	}
	var mu sync.Mutex
	byTerminal := map[int][]entry{}
	out, r := loadTerminals(t, func(sql string) (string, string) {
		mu.Lock()
		defer mu.Unlock()
		e, terminal := entry{at: time.Now()}, 0
		if _, err := fmt.Sscan(sql, &e.script, &terminal, &e.warehouse, &e.district); err != nil {
			return "", "42601"
		}
		byTerminal[terminal] = append(byTerminal[terminal], e)
		return "0", ""
	}, "--for=30m")
	require.Zero(t, r.Verdict().Status, out)
	require.Regexp(t, `No problems at 2\d\d\.\d new-order transactions per minute \(unaudited\), \d+ % of the ceiling of 257.3 for 200 terminals`, out)
	require.Contains(t, out, "BenchmarkLoad/script=inputs-terminals/clients=20/terminals=200/kind=new-order\t")
	require.InEpsilon(t, 20*12.86, r.TerminalRate().PerMinute, 0.02)

	rules := map[string]struct{ share, keying, think float64 }{
		"new-order": {0.45, 18, 12}, "payment": {0.43, 3, 12}, "order-status": {0.04, 2, 10}, "delivery": {0.04, 2, 5}, "stock-level": {0.04, 2, 5},
	}
	thinkTimes, total := map[string][]float64{}, 0.0
	require.Len(t, byTerminal, 200)
	for terminal, entries := range byTerminal {
		for i, next := range entries[1:] {
			e := entries[i]
			require.Equal(t, (terminal+9)/10, e.warehouse)
			if e.script == "stock-level" {
				require.Equal(t, terminal, 10*(e.warehouse-1)+e.district)
			}
			thinkTimes[e.script] = append(thinkTimes[e.script], next.at.Sub(e.at).Seconds()-rules[next.script].keying)
			total++
		}
	}
	for script, rule := range rules {
		n, sum, squares := float64(len(thinkTimes[script])), 0.0, 0.0
		for _, seconds := range thinkTimes[script] {
			require.True(t, seconds >= 0 && seconds <= 10*rule.think, "%s: %g", script, seconds)
			sum += seconds
			squares += seconds * seconds
		}
		require.InDelta(t, rule.share, n/total, 0.008, script)
		require.InEpsilon(t, rule.think, sum/n, 0.1, script)
		require.InEpsilon(t, 2*rule.think*rule.think, squares/n, 0.25, "%s: the second moment of an exponential distribution", script)
	}
}

// Terminals that all began at once would enter no order for 18 s.
func TestTerminalsNeedNoRampUp(t *testing.T) {
	_, r := loadTerminals(t, taking(0), "-s=500", "--for=10s")
	require.InEpsilon(t, 500*12.86, r.TerminalRate().PerMinute, 0.1)
}

func TestVerdictOfTerminals(t *testing.T) {
	slow := func(script string, d time.Duration) mockServer {
		return func(sql string) (string, string) {
			if strings.HasPrefix(sql, script) {
				time.Sleep(d) // the response time of a slow server
			}
			return "0", ""
		}
	}
	for _, c := range []struct {
		server mockServer
		flag   string
		status int
		want   string
	}{
		{slow("new-order", 6*time.Second), "--for=1m", cli.StatusMiss, "new-order p90 < 5s: measured 6"},
		{slow("payment", 6*time.Second), "--for=1m", cli.StatusMiss, "payment p90 < 5s: measured 6"},
		{slow("order-status", 6*time.Second), "--for=1m", cli.StatusMiss, "order-status p90 < 5s: measured 6"},
		{slow("delivery", 6*time.Second), "--for=1m", cli.StatusMiss, "delivery p90 < 5s: measured 6"},
		{slow("stock-level", 21*time.Second), "--for=1m", cli.StatusMiss, "stock-level p90 < 20s: measured 21"},
		{slow("stock-level", 19*time.Second), "-c=20", cli.StatusOK, "No problems"},
		{taking(4 * time.Second), "-c=60", cli.StatusOK, `8\d % of the ceiling`},                 // a terminal waits for its response
		{taking(140 * time.Millisecond), "-c=1", cli.StatusMiss, "new-order p90 < 5s: measured"}, // and for a client
		{failing(1, "23505"), "--for=1m", cli.StatusMiss, "errors < 1%"},
		{taking(0), "--for=1s", cli.StatusMissing, "not judged"}, // some scripts have no transaction
	} {
		out, r := loadTerminals(t, c.server, "-c=50", c.flag)
		require.Equal(t, c.status, r.Verdict().Status, out)
		require.Regexp(t, c.want, out)
	}
}

func TestArgumentsOfTerminals(t *testing.T) {
	parse := func(flag string) (*arguments, error) {
		return parseArguments(&cli.Console{Err: io.Discard}, Command(nil), []string{"orderentry/terminals", mockAddress, flag})
	}
	for flag, want := range map[string]string{"--rate=5": "their own pace", "--rate=max": "their own pace", "--phase=a 1s 5": "their own pace", "-s=100001": "1000010 terminals"} {
		_, err := parse(flag)
		require.ErrorContains(t, err, want)
	}
	p, err := parse("-s=10")
	require.NoError(t, err)
	require.Equal(t, 14*time.Minute, p.Length)
	require.Contains(t, p.testCommand(finding.Test{Flags: []string{"--rate", "max"}}), " load orderentry -s 10 ")
}
