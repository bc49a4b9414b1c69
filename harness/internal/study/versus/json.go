package versus

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/study/loadtext"
)

// A Record is the output of --json.
type Record struct {
	Status   int            `json:"status"`
	Sentence string         `json:"sentence"`
	Servers  []serverRecord `json:"servers"`
}

type serverRecord struct {
	Name     string            `json:"name"`
	Facts    map[string]string `json:"facts"`
	Capacity []float64         `json:"capacity_per_second"` // in each round
	Rounds   []roundRecord     `json:"rounds"`
}

// A roundRecord is one measurement at a rate. Its figures are those of --out, by their units.
type roundRecord struct {
	Rate    float64            `json:"asked_per_second"`
	Figures map[string]float64 `json:"figures"`
}

// Record returns the results for programs.
func (v *Comparison) Record() Record {
	t := v.table().published()
	r := Record{Status: v.Status(), Sentence: strings.Join(slices.Concat(t.Checks, t.Ratios), "; ")}
	for i, x := range v.compared {
		s := serverRecord{Name: x.name, Facts: map[string]string{}, Capacity: x.capacities, Rounds: []roundRecord{}}
		for _, fact := range t.Facts {
			s.Facts[fact.Name] = fact.Cells[i]
		}
		for k, rate := range v.Rates {
			for _, round := range x.runs[k] {
				s.Rounds = append(s.Rounds, roundRecord{rate, loadtext.Figures(round)})
			}
		}
		r.Servers = append(r.Servers, s)
	}
	return r
}
