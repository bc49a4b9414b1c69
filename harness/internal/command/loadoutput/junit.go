package loadoutput

import (
	"encoding/xml"
	"fmt"
	"io"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Seconds  float64     `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Failure *junitMessage `xml:"failure"`
	Error   *junitMessage `xml:"error"`
	Skipped *junitMessage `xml:"skipped"`
}

type junitMessage struct {
	Text string `xml:"message,attr"`
}

// add adds the test case of a judgement. An undecided one is skipped.
func (s *junitSuite) add(class string, o slo.Judgement) {
	c := junitCase{Class: class, Name: o.Name}
	switch o.State {
	case verdict.Miss:
		c.Failure, s.Failures = &junitMessage{o.Detail}, s.Failures+1
	case verdict.Undecided:
		c.Skipped, s.Skipped = &junitMessage{o.Detail}, s.Skipped+1
	}
	s.Cases = append(s.Cases, c)
}

// writeJUnit writes a test case for each level at each load, one for each check, and one for the run, which agrees with the exit
// status. A curve is meant to miss its levels at high loads, so these have no cases.
func writeJUnit(r *loadresult.Result, w io.Writer) error {
	s := junitSuite{Name: "phantom load " + r.Load.Title}
	for _, run := range r.Measurements {
		if s.Seconds += run.Result.Elapsed.Seconds(); !r.Load.IsCurve() {
			for _, o := range r.JudgeLevels(run) {
				s.add(r.RowName(run), o)
			}
		}
	}
	for _, c := range r.Checks {
		s.add("checks", c.Judgement())
	}
	v, run := r.Verdict(), junitCase{Class: "load", Name: "the run passes"}
	message := &junitMessage{strings.TrimSpace(v.Headline + "\n" + v.Detail())}
	switch v.Status {
	case cli.StatusOK:
	case cli.StatusMiss:
		run.Failure, s.Failures = message, s.Failures+1
	default:
		run.Error, s.Errors = message, 1
	}
	s.Cases = append(s.Cases, run)
	s.Tests = len(s.Cases)
	text, err := xml.MarshalIndent(s, "  ", "  ")
	if err == nil {
		_, err = fmt.Fprintf(w, "%s<testsuites>\n%s\n</testsuites>\n", xml.Header, text)
	}
	return err
}
