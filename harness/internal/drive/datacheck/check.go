package datacheck

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
)

// A Check compares a number in the database with the transactions that were acknowledged: since the start of the run it must
// have grown by them. An empty check instead requires that its query returns no row.
type Check struct {
	Text  string
	Terms []Term // none: the number is constant
	Empty bool   // the query must return no row
	SQL   string

	Initial     *big.Rat // the number before the run
	Evaluations int      // how often it was compared
	Violation   string   // the first time that it was not as expected
	Unanswered  string   // why its query had no answer after the run
}

// Redact removes the values from the error of the check's query.
func (c *Check) Redact() {
	c.Violation, c.Unanswered = redact.Message(c.Violation), redact.Message(c.Unanswered)
}

// leadingComment matches the comment that names a check. It is part of the query, so that servers' logs name the check too.
var leadingComment = regexp.MustCompile(`^/\*\s*([^*\s][^*]*?)\s*\*/`)

// Title returns the comment with which the query begins, or else the text of the check.
func (c *Check) Title() string {
	if m := leadingComment.FindStringSubmatch(c.SQL); m != nil {
		return m[1]
	}
	return c.Text
}

// A Term is the amount by which the checked number grows with each transaction of a script.
type Term struct {
	Factor int64
	Script string
}

var termForm = regexp.MustCompile(`^([+-]?)\s*(?:([0-9]+)\s*\*\s*)?([A-Za-z0-9_-]*[A-Za-z0-9_])\s*`)

// Parse reads "order = select count(*) from orders", "3*order + refund = select ...", "constant = select ..." and
// "empty = select ...".
func Parse(text string) (*Check, error) {
	c := &Check{Text: text}
	terms, sql, ok := strings.Cut(text, "=")
	terms, c.SQL = strings.TrimSpace(terms), strings.TrimSpace(sql)
	if !ok || terms == "" || c.SQL == "" {
		return nil, errors.New("expected a script and a query, such as 'order = select count(*) from orders'")
	}
	switch terms {
	case "constant":
		return c, nil
	case "empty":
		c.Empty = true
		return c, nil
	}
	for rest := terms; rest != ""; {
		m := termForm.FindStringSubmatch(rest)
		if m == nil {
			return nil, fmt.Errorf("%s: expected names of scripts, as in 3*order + refund", terms)
		}
		t := Term{Factor: 1, Script: m[3]}
		if m[2] != "" {
			var err error
			if t.Factor, err = strconv.ParseInt(m[2], 10, 32); err != nil {
				return nil, err
			}
		}
		if m[1] == "-" {
			t.Factor = -t.Factor
		}
		c.Terms, rest = append(c.Terms, t), rest[len(m[0]):]
	}
	return c, nil
}

// Counts counts the transactions of a script by outcome. Those that have only begun may be committed.
type Counts struct{ Begun, Acknowledged, Failed int64 }

// A List has the checks of a run.
type List []*Check

// Clone returns checks with a state of their own.
func (all List) Clone() (copies List) {
	for _, c := range all {
		copies = append(copies, new(*c))
	}
	return copies
}

// A Checker evaluates checks over its own connection, and records the outcomes in them.
type Checker struct {
	Checks  List
	Nodes   dbserver.Nodes
	Timeout time.Duration // of a query
	// Counts returns the transactions of a script so far, by all clients that write to the database.
	Counts func(script string) Counts
	// Evaluated is called after each evaluation of a check.
	Evaluated func(Check)

	conn *pgconn.PgConn
}

// Begin reads the initial value of each check.
func (c *Checker) Begin(ctx context.Context) (err error) {
	for _, check := range c.Checks {
		if check.Initial, err = c.queryNumber(ctx, check); err != nil {
			return fmt.Errorf("--check %q: %w", check.Text, err)
		}
	}
	return nil
}

// EvaluateUntilDone evaluates one check per interval, in rotation, until ctx ends. Each query reads a snapshot, which must have all
// transactions that were acknowledged before the query, and none that begin after it. It returns at once for an interval of 0.
func (c *Checker) EvaluateUntilDone(ctx context.Context, interval time.Duration) {
	if interval == 0 || len(c.Checks) == 0 {
		return
	}
	ticks := time.NewTicker(interval)
	defer ticks.Stop()
	for i := 0; ; i++ {
		select {
		case <-ticks.C:
			c.evaluate(ctx, c.Checks[i%len(c.Checks)], false)
		case <-ctx.Done():
			return
		}
	}
}

// Close closes the checker's connection to the database, if it has one.
func (c *Checker) Close() {
	if c.conn != nil {
		_ = c.conn.Close(context.Background())
	}
}

// EvaluateFinal evaluates all checks after the run. Only transactions with an unknown outcome widen their bounds then.
func (c *Checker) EvaluateFinal(ctx context.Context) {
	for _, check := range c.Checks {
		c.evaluate(ctx, check, true)
	}
}

// evaluate runs a check's query with a --timeout of its own, and records a violation if the result is outside its bounds. It skips a check
// that has failed before. A failed query only counts if last is set.
func (c *Checker) evaluate(ctx context.Context, check *Check, last bool) {
	if check.Violation != "" {
		return
	}
	defer func() { c.Evaluated(*check) }()
	before := c.termCounts(check)
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	found, err := c.queryNumber(ctx, check)
	if err != nil && last && c.conn != nil && c.conn.IsClosed() { // its node may have failed since the last query
		found, err = c.queryNumber(ctx, check)
	}
	switch {
	case err != nil && last && ctx.Err() != nil:
		check.Unanswered = fmt.Sprintf("no answer within --timeout %v", c.Timeout)
		return
	case err != nil && last && c.isUnavailable(err):
		check.Unanswered = errorkinds.Printable(err.Error())
		return
	case err != nil && last: // the query worked before the run, so a table or a row is gone
		check.Violation = "its query failed after the run: " + errorkinds.Printable(err.Error())
		return
	case err != nil: // expected while a node is down
		return
	}
	check.Evaluations++
	if check.Empty {
		if found.Sign() != 0 {
			check.Violation = fmt.Sprintf("%s rows", found.RatString())
		}
		return
	}
	grown := new(big.Rat).Sub(found, check.Initial)
	low, high := check.bounds(before, c.termCounts(check))
	if grown.Cmp(new(big.Rat).SetInt64(low)) < 0 || grown.Cmp(new(big.Rat).SetInt64(high)) > 0 {
		expected := fmt.Sprint(low)
		if low != high {
			expected = fmt.Sprintf("%d to %d", low, high)
		}
		check.Violation = fmt.Sprintf("it had grown by %s, expected %s", grown.RatString(), expected)
	}
}

// isUnavailable reports whether the error of a query says nothing about the data: the connection broke, or the SQLSTATE class is that of a
// conflict, a lack of resources, a lock, a cancellation or a shutdown.
func (c *Checker) isUnavailable(err error) bool {
	if c.conn == nil || c.conn.IsClosed() {
		return true
	}
	answer, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.ContainsFunc([]string{"08", "40", "53", "55", "57"}, func(class string) bool { return strings.HasPrefix(answer.Code, class) })
}

// termCounts returns the counts of each term's script.
func (c *Checker) termCounts(check *Check) (all []Counts) {
	for _, t := range check.Terms {
		all = append(all, c.Counts(t.Script))
	}
	return all
}

// bounds returns the range of the number's growth, given the counts of each term before and after its query.
func (c *Check) bounds(before, after []Counts) (low, high int64) {
	for i, t := range c.Terms {
		least, most := t.Factor*before[i].Acknowledged, t.Factor*(after[i].Begun-after[i].Failed)
		low, high = low+min(least, most), high+max(least, most)
	}
	return low, high
}

// Judgement returns the state of the check.
func (c *Check) Judgement() slo.Judgement {
	switch {
	case c.Violation != "":
		return slo.Judgement{Name: c.Text, State: verdict.Miss, Detail: c.Violation}
	case c.Unanswered != "":
		return slo.Judgement{Name: c.Text, State: verdict.Undecided, Detail: c.Unanswered}
	}
	return slo.Judgement{Name: c.Text, State: verdict.Pass}
}

// queryNumber returns the result of a check's query, or its number of rows for an empty check. NULL counts as 0.
func (c *Checker) queryNumber(ctx context.Context, check *Check) (*big.Rat, error) {
	if c.conn == nil || c.conn.IsClosed() {
		conn, _, err := c.Nodes.Dial(ctx, 0)
		if err != nil {
			return nil, err
		}
		c.conn = conn
	}
	results, err := c.conn.Exec(ctx, check.SQL).ReadAll()
	if err != nil {
		return nil, err
	}
	rows := results[len(results)-1].Rows
	switch {
	case check.Empty:
		return new(big.Rat).SetInt64(int64(len(rows))), nil
	case len(rows) != 1 || len(rows[0]) != 1:
		return nil, fmt.Errorf("%d rows: expected one number", len(rows))
	case rows[0][0] == nil:
		return new(big.Rat), nil
	}
	n, ok := new(big.Rat).SetString(string(rows[0][0]))
	if !ok {
		return nil, fmt.Errorf("%q is not a number", rows[0][0])
	}
	return n, nil
}

// Unevaluated returns a line for each check whose query had no answer after the run.
//
//go:noinline
func (all List) Unevaluated() (lines []string) {
	for _, check := range all {
		if check.Unanswered != "" {
			lines = append(lines, "not evaluated: "+check.Text+": "+check.Unanswered)
		}
	}
	return lines
}
