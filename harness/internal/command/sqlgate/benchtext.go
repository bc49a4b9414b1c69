package sqlgate

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/study/loadtext"
)

var notInBenchmarkName = regexp.MustCompile(`[^\pL\pN.:_]+`)

// writeBenchmarks writes a line for each row, side and pair. benchstat -col /server compares them.
func (r *report) writeBenchmarks(w io.Writer) error {
	var b strings.Builder
	loadtext.WriteHeader(&b)
	fmt.Fprintf(&b, "# server: %s\n", r.Server)
	for _, c := range counts {
		fmt.Fprintf(&b, "Unit %s/op better=lower assume=exact\n", strings.ReplaceAll(c.name, " ", "-"))
	}
	for _, x := range r.Rows {
		for i, side := range []cost{x.Before, x.After} {
			name := fmt.Sprintf("BenchmarkSQL/statement=%s/server=%s", notInBenchmarkName.ReplaceAllString(x.Place, "_"), notInBenchmarkName.ReplaceAllString(r.sides[i].name, "_"))
			var figures string
			for _, c := range counts {
				if c.of(x.Before)+c.of(x.After) > 0 {
					figures += fmt.Sprintf("\t%.6g %s/op", c.of(side), strings.ReplaceAll(c.name, " ", "-"))
				}
			}
			for _, ns := range side.times {
				if ns > 0 {
					fmt.Fprintf(&b, "%s\t1\t%.0f ns/op%s\n", name, ns, figures)
				}
			}
		}
	}
	loadtext.WriteTrailer(&b, true)
	_, err := io.WriteString(w, b.String())
	return err
}
