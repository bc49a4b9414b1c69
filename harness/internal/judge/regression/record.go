package regression

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// Schema is the version of a Record.
const Schema = 1

// A Record is the complete result of a gate.
type Record struct {
	Schema int `json:"schema"`
	// Status is the exit status of the command, and Sentence explains it.
	Status   int    `json:"status"`
	Sentence string `json:"sentence"`
	// Coverage counts what the status does not cover, as the end of Sentence does.
	Coverage Coverage `json:"coverage"`
	// Base and Head name the two sides.
	Base string `json:"base"`
	Head string `json:"head"`
	// Machine is the machine of both sides.
	Machine string  `json:"machine,omitempty"`
	Elapsed float64 `json:"elapsed_s"`
	Plan    Plan    `json:"plan"`
	Rows    []*Row  `json:"rows"`
	Causes  []Cause `json:"causes,omitempty"`
	// Changed are the changed files that the benchmarks with causes are built from.
	Changed []string `json:"changed,omitempty"`
	// Files are all files that differ between the sides, if both have sources.
	Files []ChangedFile `json:"files,omitempty"`
	// Shard is set in the record of a job that has measured a part of the benchmarks.
	Shard Shard `json:"shard,omitzero"`
	// Remarks has the Go versions of both sides, and the selection of benchmarks if the gate has made it.
	Remarks     []string    `json:"remarks,omitempty"`
	Calibration Calibration `json:"calibration"`
	// Command repeats the gate. Narrow only repeats what failed; "" if nothing did.
	Command string `json:"command"`
	Narrow  string `json:"narrow,omitempty"`
}

// A ChangedFile says whether a gate has measured a file that differs between the sides.
type ChangedFile struct {
	// Name is relative to the directory of the gate.
	Name string `json:"name"`
	// Measured says that a compared benchmark executes a part of the change. Why is the reason if none does, or names the rest.
	Measured bool   `json:"measured"`
	Why      string `json:"why,omitempty"`
	// Blind says that a benchmark which could not be measured may execute the change. The gate does not pass then.
	Blind bool `json:"blind,omitempty"`
}

// A Shard is one of Count parts of a comparison. Index counts from 1.
type Shard struct {
	Index int `json:"index"`
	Count int `json:"count"`
	// Comparison is equal for the shards of the same sides and flags.
	Comparison string `json:"comparison"`
	// FailOn and Strict are the flags that decide the status.
	FailOn string `json:"fail_on"`
	Strict bool   `json:"strict,omitempty"`
}

// Unmeasured describes the changed files that were not measured, or not wholly, in one line for each reason.
func (r *Record) Unmeasured() (lines []string) {
	var reasons []ChangedFile
	names := map[ChangedFile][]string{}
	for _, isBlind := range []bool{true, false} {
		for _, f := range r.Files {
			reason := ChangedFile{Measured: f.Measured, Why: f.Why}
			if f.Blind != isBlind || f.Why == "" {
				continue
			}
			if names[reason] == nil {
				reasons = append(reasons, reason)
			}
			names[reason] = append(names[reason], f.Name)
		}
	}
	for _, reason := range reasons {
		state := map[bool]string{false: "not measured", true: "partly measured"}[reason.Measured]
		lines = append(lines, fmt.Sprintf("%s: %s: %s", state, textfmt.ListFirst(names[reason], maxSuspects), reason.Why))
	}
	return lines
}

// WriteJSON writes r as one value.
func (r *Record) WriteJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(r); err != nil {
		return fmt.Errorf("gate: json: %w", err)
	}
	return nil
}

// Range formats the effect with its interval. It omits the interval for an exact counter, if both bounds are equal, if too few
// pairs give none, or if a side is 0.
func (r *Row) Range() string {
	if r.Class == Exact || r.Low == r.High || (r.Pairs < MinPairs || r.Class == CPU) && math.IsInf(float64(r.Low), 0) || r.Base == 0 || r.Head == 0 {
		return r.Change()
	}
	return fmt.Sprintf("%v [%v, %v]", r.Effect, r.Low, r.High)
}

// DetectableEffect formats the smallest effect that the row would have shown. For an exact counter without a threshold
// it returns "any".
func (r *Row) DetectableEffect() string {
	if r.Class == Exact && r.Floor > 0 {
		return strings.TrimPrefix(r.Floor.String(), "+")
	}
	if r.Class == Exact {
		return "any"
	}
	return strings.TrimPrefix(r.Detectable.String(), "+")
}

// maxSuspects bounds the listed files.
const maxSuspects = 12

// Suspects returns a sentence that lists the changed files on which the regressed benchmarks depend, "" if there are
// none.
func (r *Record) Suspects() string {
	if len(r.Changed) == 0 {
		return ""
	}
	return "Changed files that these benchmarks depend on: " + textfmt.ListFirst(r.Changed, maxSuspects) + "."
}
