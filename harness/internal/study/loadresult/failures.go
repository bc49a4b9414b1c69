package loadresult

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
)

// ExampleLines returns a line with a message of the server for each SQLSTATE in counts.
func ExampleLines(counts errorkinds.Counts) (lines []string) {
	for _, kind := range counts.List() {
		if kind.Example != "" {
			lines = append(lines, "for example "+kind.Example)
		}
	}
	return lines
}

// AllErrors returns the errors of all measurements together.
func (r *Result) AllErrors() (all errorkinds.Counts) {
	for _, run := range r.Measurements {
		all.Merge(run.Result.Errors)
	}
	return all
}

// Published returns the result for a file. The errors of a server can quote rows, so only the terminal gets them whole.
func (r *Result) Published() *Result {
	p := *r
	p.InternalError = redact.Message(r.InternalError)
	if r.Stopped != nil {
		p.Stopped = &EarlyStop{r.Stopped.Cause, redact.Message(r.Stopped.Text)}
	}
	p.Checks = r.Checks.Clone()
	for _, c := range p.Checks {
		c.Redact()
	}
	p.Measurements = slices.Clone(r.Measurements)
	for i, run := range p.Measurements {
		x := *run.Result
		x.Errors = nil
		x.Errors.Merge(run.Result.Errors)
		for _, kind := range x.Errors {
			kind.Example = redact.Message(kind.Example)
		}
		p.Measurements[i].Result = &x
	}
	return &p
}

// noSuccessText describes a load whose transactions all fail.
const noSuccessText = "no transaction succeeded"

// NoSuccessError returns the error of a load whose transactions all fail, with their errors and examples of them.
func NoSuccessError(counts errorkinds.Counts) error {
	return &EarlyStop{noSuccess, strings.TrimSuffix(noSuccessText+": "+DescribeErrors(counts), ": ")}
}

// DescribeErrors returns the numbers of errors, and examples of them.
func DescribeErrors(counts errorkinds.Counts) string {
	return strings.Join(append([]string{counts.String()}, ExampleLines(counts)...), "; ")
}

// ConflictCounts returns the serialization failures and the deadlocks among errors.
func ConflictCounts(errs errorkinds.Counts) (serialization, deadlock int64) {
	for _, e := range errs.List() {
		if strings.HasPrefix(e.Name, "SQLSTATE 40001") {
			serialization += e.Count
		} else if strings.HasPrefix(e.Name, "SQLSTATE 40P01") {
			deadlock += e.Count
		}
	}
	return serialization, deadlock
}

// abortText describes the errors at which pgbench would have aborted a client, or returns "".
func (r *Result) abortText() string {
	errs := r.AllErrors()
	if serialization, deadlock := ConflictCounts(errs); !r.Load.AbortsOnErrors || errs.Total() == serialization+deadlock {
		return ""
	}
	return fmt.Sprintf("Transactions failed with other errors than conflicts: %v", errs)
}

// DroppedText describes a number of dropped transactions.
func DroppedText(n int64) string {
	return fmt.Sprintf("dropped: %s still waiting for a client when the run ended", textfmt.Count(int(n), "transaction was", "transactions were"))
}

// LateGeneratorRemedy follows measurements that are invalid because the load generator was late.
const LateGeneratorRemedy = "If the generator is late, run it on a different machine from the server, or accept more of its delay with --lag, such as --lag 0.5."
