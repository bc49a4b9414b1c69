package artifact

import "math"

// A boundLine is a result line of a folder, which Bind can match once. kind is -1 for the sample's main line.
type boundLine struct {
	folder *Folder
	kind   int
}

// Bind finds the sample of a line of benchmark text: the first one
// of that package and name, in the order of time, whose values print as those
// given and which no earlier call has found. name is as printed, with the
// suffix for GOMAXPROCS; values are the line's own numbers by their own units,
// not the tidied ones of package benchfmt. A package of "" on either side
// matches any, for the text does not always name it.
//
// kind is nil for the sample's own line and the kind's for one of its further
// lines.
func (t *Tree) Bind(pkg, name string, values map[string]float64) (f *Folder, kind *Kind, ok bool) {
	if t.lines == nil {
		t.indexLines()
	}
	for _, l := range t.lines[name] {
		s := &l.folder.Sample
		if pkg != "" && s.Package != "" && pkg != s.Package {
			continue
		}
		if l.kind < 0 && t.bindLine(l, s.Values, values) {
			return l.folder, nil, true
		}
		if l.kind >= 0 && t.bindLine(l, s.Kinds[l.kind].Values, values) {
			return l.folder, &s.Kinds[l.kind], true
		}
	}
	return nil, nil, false
}

// indexLines indexes the lines of all folders by name. A text has as many lines as a tree has folders, and thousands of
// either are usual.
func (t *Tree) indexLines() {
	t.lines = map[string][]boundLine{}
	for _, f := range t.Folders {
		own := f.Sample.Line()
		t.lines[own] = append(t.lines[own], boundLine{f, -1})
		for i := range f.Sample.Kinds {
			name := printedName(f.Sample.Kinds[i].Name, f.Sample.Procs)
			t.lines[name] = append(t.lines[name], boundLine{f, i})
		}
	}
}

// bindLine marks l as bound if it is still unbound and its values match the printed ones. It reports whether it did.
func (t *Tree) bindLine(l boundLine, values, printed map[string]float64) bool {
	if t.bound[l] || !valuesMatch(values, printed) {
		return false
	}
	t.bound[l] = true
	return true
}

// valuesMatch reports whether values equal the printed ones, up to rounding. It ignores units that one side lacks,
// since package testing adds some, but at least one unit must be common to both.
func valuesMatch(values, printed map[string]float64) bool {
	common := 0
	for unit, p := range printed {
		v, ok := values[unit]
		if !ok {
			continue
		}
		common++
		// Package testing prints at least four digits, the smallest numbers with seven decimals, and truncates these
		// two units to an integer.
		tolerance := math.Abs(p)*0.0006 + 1e-7
		if unit == "B/op" || unit == "allocs/op" {
			tolerance = 1
		}
		if math.Abs(v-p) > tolerance {
			return false
		}
	}
	return common > 0
}
