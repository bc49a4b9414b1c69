package mvcc

import (
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// intersect returns the keys that two spans have in common. If there are none, ok is false and the span's start equals its end.
func intersect(a, b meta.Span) (_ meta.Span, ok bool) {
	a.Start = max(a.Start, b.Start)
	if a.End == "" || (b.End != "" && b.End < a.End) {
		a.End = b.End
	}
	if a.End != "" && a.Start >= a.End {
		return meta.Span{Start: a.End, End: a.End}, false
	}
	return a, true
}

// subtract returns the parts of some spans that are in none of the holes.
func subtract(spans []meta.Span, holes ...meta.Span) []meta.Span {
	for _, hole := range holes {
		var rest []meta.Span
		for _, span := range spans {
			if below, ok := intersect(span, meta.Span{End: hole.Start}); ok && hole.Start != "" {
				rest = append(rest, below)
			}
			if above, ok := intersect(span, meta.Span{Start: hole.End}); ok && hole.End != "" {
				rest = append(rest, above)
			}
		}
		spans = rest
	}
	return spans
}

func appendSpan(b []byte, span meta.Span) []byte {
	return codec.AppendText(codec.AppendText(b, span.Start), span.End)
}

// span decodes what appendSpan has written. The successor of a key is longer than the key, so only the input limits its bounds.
func (r *reader) span() meta.Span {
	return meta.Span{Start: r.Text(len(r.Rest)), End: r.Text(len(r.Rest))}
}
