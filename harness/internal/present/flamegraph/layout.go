package flamegraph

import (
	"cmp"
	"maps"
	"slices"
)

// limits are those of a panel. With maxRows and maxNameColumns they bound the size of a file.
type limits struct {
	frames int
	width  float64 // of the narrowest frame, as a share of the panel
}

var comparisonLimits = limits{frames: 1500, width: 0.0005} // about half a pixel

const maxRows = 100

// A box is the place of a frame in a panel. left and width are shares of the panel's width.
type box struct {
	*frame
	row         int
	left, width float64
}

// A panel is the flame graph of one side.
type panel struct {
	boxes   []box // from the top row down, and from left to right
	leftOut int   // the number of frames beyond the limits
}

// layOut places the frames that cost something on a side. Callees are in alphabetical order, so both panels have the same order.
func (g *Graph) layOut(side int, limit limits) panel {
	if g.root.cost(side) == 0 {
		return panel{}
	}
	// 1. Place all frames, breadth first.
	boxes := []box{{frame: g.root, width: 1}}
	for i := 0; i < len(boxes); i++ {
		caller := boxes[i]
		names := slices.Sorted(maps.Keys(caller.callees))
		// After a subtraction the callees can cost more than their caller. They shrink to fit, and their tooltips keep the net
		// costs. To drop the negative samples instead would count the noise of the subtracted setup as a cost.
		sum := 0.0
		for _, name := range names {
			sum += caller.callees[name].cost(side)
		}
		scale := caller.width / max(sum, caller.cost(side))
		left := caller.left
		for _, name := range names {
			callee := caller.callees[name]
			if callee.cost(side) == 0 {
				continue
			}
			width := min(callee.cost(side)*scale, caller.width)
			boxes = append(boxes, box{callee, caller.row + 1, left, width})
			left += width
		}
	}

	// 2. Keep the widest. No callee is wider than its caller and the sort is stable, so each kept frame keeps its callers.
	count := len(boxes)
	boxes = slices.DeleteFunc(boxes, func(b box) bool { return b.width < limit.width || b.row >= maxRows })
	if len(boxes) > limit.frames {
		slices.SortStableFunc(boxes, func(a, b box) int { return cmp.Compare(b.width, a.width) })
		boxes = boxes[:limit.frames]
		slices.SortStableFunc(boxes, func(a, b box) int { return cmp.Or(a.row-b.row, cmp.Compare(a.left, b.left)) })
	}
	return panel{boxes, count - len(boxes)}
}
