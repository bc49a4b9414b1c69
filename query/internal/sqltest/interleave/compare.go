package interleave

import (
	"fmt"
	"slices"
	"strings"
)

// An Agreement says how the trace of a cluster compares with that of PostgreSQL. A later one is worse.
type Agreement byte

// The agreements.
const (
	Same Agreement = iota
	// FailsAtCommit means that the same transactions cannot be serialized, but the cluster may say so at another step. Their results and
	// waits are not compared.
	FailsAtCommit
	Differs
	// Unsupported means that the cluster lacks a feature that the steps use.
	Unsupported
)

const serializationFailure, deadlock, terminated = "40001", "40P01", "57P01"

// missingCodes are the SQLSTATEs of a missing feature, function, and type or setting.
var missingCodes = []string{"0A000", "42883", "42704"}

// Compare returns how two traces of an order agree, with a line for each difference.
func Compare(order []*Step, postgres, cluster *Trace) (Agreement, []string) {
	for i, got := range slices.Concat([]Outcome{cluster.Setup}, cluster.Steps) {
		if slices.Contains(missingCodes, got.Code) && (i == 0 || i > len(postgres.Steps) || postgres.Steps[i-1].Code != got.Code) {
			return Unsupported, []string{got.Message}
		}
	}
	if postgres.Setup.Code != "" {
		return Unsupported, []string{"the setup fails on PostgreSQL: " + postgres.Setup.Message}
	}
	if cluster.Setup.Code != "" {
		return Differs, []string{"setup: " + cluster.Setup.String()}
	}
	lines := differences(order, postgres, cluster, len(order)+1, nil)
	if len(lines) == 0 {
		return Same, nil
	}
	if failed := unserializable(order, postgres); slices.Equal(failed, unserializable(order, cluster)) && len(differences(order, postgres, cluster, len(order)+1, failed)) == 0 {
		return FailsAtCommit, nil
	}
	return Differs, lines
}

// differences describes the differences before a position, except those of the steps that skipped marks. skipped may be nil.
func differences(order []*Step, want, got *Trace, before int, skipped []bool) (lines []string) {
	end := func(o *Outcome, position int) string {
		switch {
		case o.Until == position:
			return "does not wait"
		case o.Until >= min(before, len(order)):
			return "keeps waiting"
		}
		return "waits for " + order[o.Until].Name
	}
	for i, step := range order[:min(before, len(order))] {
		w, g := &want.Steps[i], &got.Steps[i]
		if skipped != nil && skipped[i] {
			continue
		}
		if min(w.Until, before) != min(g.Until, before) {
			lines = append(lines, fmt.Sprintf("%s %s; on PostgreSQL it %s", step.Name, end(g, i), end(w, i)))
		}
		if max(w.Until, g.Until) < before && (w.Code != g.Code || !slices.Equal(w.Results, g.Results)) {
			lines = append(lines, fmt.Sprintf("%s returns %v; on PostgreSQL %v", step.Name, g, w))
		}
	}
	if before > len(order) && !slices.Equal(want.Contents, got.Contents) {
		lines = append(lines, fmt.Sprintf("the tables have %v; on PostgreSQL %v", got.Contents, want.Contents))
	}
	return lines
}

func (o *Outcome) String() string {
	if o.Code != "" {
		return o.Code + " " + o.Message
	}
	return fmt.Sprint(o.Results)
}

// unserializable marks the steps of the transactions that have failed to serialize.
func unserializable(order []*Step, t *Trace) []bool {
	failed, open := make([]bool, len(order)), map[int][]int{} // by session: the steps of its transaction so far
	for i, step := range order {
		list := append(open[step.Session], i)
		if t.Steps[i].Code == serializationFailure || failed[list[0]] {
			for _, j := range list {
				failed[j] = true
			}
		}
		if open[step.Session] = list; endsTransaction(step.SQL) {
			delete(open, step.Session)
		}
	}
	return failed
}

func endsTransaction(sql string) bool {
	statements := strings.Split(strings.TrimRight(strings.ToLower(sql), "; \n\t"), ";")
	return slices.Contains([]string{"commit", "end", "rollback", "abort"}, strings.TrimSpace(statements[len(statements)-1]))
}
