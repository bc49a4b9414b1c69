package archive

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

// Areas returns Snapshot.Areas: the parts of some sorted spans that are not dropped. Dropped spans have an end, and may overlap. It sorts
// them.
func Areas(spans, dropped []meta.Span) (areas []Span) {
	slices.SortFunc(dropped, func(a, b meta.Span) int { return strings.Compare(a.Start, b.Start) })
	for _, rest := range spans {
		for _, gap := range dropped {
			if gap.End <= rest.Start || (rest.End != "" && gap.Start >= rest.End) {
				continue
			}
			if rest.Start < gap.Start {
				areas = append(areas, SpanOf(meta.Span{Start: rest.Start, End: gap.Start}))
			}
			rest.Start = gap.End
		}
		if rest.End == "" || rest.Start < rest.End {
			areas = append(areas, SpanOf(rest))
		}
	}
	return areas
}
