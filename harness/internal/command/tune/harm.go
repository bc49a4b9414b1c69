package tune

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/command/sqlgate"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
)

// The SQL gate judges whether an index does harm. This file asks it, and looks for a harmless index in place of a harmful one.

// writeHazard returns why a fix may make a write fail, or "".
func writeHazard(schema *diagnosis.Schema, fix diagnosis.Fix) string {
	for _, x := range fix.Indexes {
		if hazard := sqlgate.WriteHazard(schema, x); hazard != "" {
			return hazard
		}
	}
	return ""
}

// preferHarmless puts the candidates last that --apply would not build, and their substitutes in their place.
func preferHarmless(schema *diagnosis.Schema, list []candidate) []candidate {
	var harmless, harmful []candidate
	for _, c := range list {
		if writeHazard(schema, c.Fix) == "" {
			harmless = append(harmless, c)
			continue
		}
		harmful = append(harmful, c)
		for _, c.Fix = range substitutes(schema, c.Fix) {
			isSame := func(known candidate) bool { return known.String() == c.String() }
			if !slices.ContainsFunc(list, isSame) && !slices.ContainsFunc(harmless, isSame) {
				harmless = append(harmless, c)
			}
		}
	}
	return append(harmless, harmful...)
}

// substitutes returns fixes that accept every row, and serve a part of the same search.
func substitutes(schema *diagnosis.Schema, fix diagnosis.Fix) (all []diagnosis.Fix) {
	for n := 0; ; n++ {
		other, isNew := diagnosis.Fix{Table: fix.Table}, false
		for _, x := range fix.Indexes {
			forms := harmlessForms(schema, x)
			if len(forms) == 0 {
				return nil
			}
			other.Indexes = append(other.Indexes, forms[min(n, len(forms)-1)])
			isNew = isNew || n < len(forms)
		}
		if !isNew {
			return all
		}
		all = append(all, other)
	}
}

// harmlessForms returns an index itself if it accepts every row. Otherwise it returns a hash index for each long key that is compared
// for equality, and the B-tree of the other keys.
func harmlessForms(schema *diagnosis.Schema, x diagnosis.Index) (forms []diagnosis.Index) {
	isHarmful := func(form diagnosis.Index) bool { return len(form.Keys) == 0 || sqlgate.WriteHazard(schema, form) != "" }
	if !isHarmful(x) {
		return []diagnosis.Index{x}
	}
	if x.Method != "" {
		return nil
	}
	narrow := diagnosis.Index{Table: x.Table, Where: x.Where}
	for i, key := range x.Keys {
		wider := narrow
		wider.Keys = append(slices.Clip(narrow.Keys), key)
		if i < x.Equalities {
			wider.Equalities++
		}
		if !isHarmful(wider) {
			narrow = wider
		} else if i < x.Equalities {
			forms = append(forms, diagnosis.Index{Table: x.Table, Method: "hash", Keys: []string{key}, Where: x.Where, Equalities: 1})
		}
	}
	return slices.DeleteFunc(append(forms, narrow), isHarmful)
}

// judgeHarm compares the recorded statements without and with each confirmed index: alone, and with the harmless ones before it, since the
// application decides which of those stay.
func (t *tuner) judgeHarm(ctx context.Context, recorded []statmix.Statement) error {
	var harmless configuration
	prepare := func(c configuration) error {
		t.needsNewData = true
		err := t.apply(ctx, c)
		t.isUsed = true // the calls leave dead rows
		return err
	}
	for i := range t.report.Findings {
		f := &t.report.Findings[i]
		if f.Verdict != confirmed || len(f.candidate.Indexes) == 0 || f.Harm != "" {
			continue
		}
		t.progress.SetText("looking for harm from " + f.Title + ",")
		if err := t.apply(ctx, configuration{f.change}); err != nil {
			return err
		}
		gate, err := sqlgate.OpenIndexGate(ctx, t.copy, f.candidate.Table.Relation, recorded, t.trials.Timeout())
		if err != nil {
			return err
		}
		trials := []configuration{{f.change}}
		if len(harmless) > 0 {
			trials = append(trials, harmless.with(f.change))
		}
		for n := 0; n < len(trials) && f.Harm == ""; n++ {
			objection, err := gate.Judge(ctx, f.candidate.Indexes, func(hasIndexes bool) error {
				if hasIndexes {
					return prepare(trials[n])
				}
				return prepare(nil)
			})
			if err != nil {
				return err
			}
			f.Harm, f.candidate.IsUnjudged = objection.Reason, objection.IsGap
		}
		if f.Harm == "" {
			harmless = harmless.with(f.change)
		}
	}
	return nil
}
