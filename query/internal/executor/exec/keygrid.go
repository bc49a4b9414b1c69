package exec

import (
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/base/dictionary"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A keyGrid caches the key numbers of a hashTable whose columns have few values each: integers that lie close together, or dictionary
// codes. It is an array with one dimension for each column, so a lookup neither hashes nor compares (perfect hashing). Only the first
// row of each cell is looked up in the hash table. The grid is emptied when a dimension changes.
type keyGrid struct {
	axes  []gridAxis
	cells []int32 // key number + firstCellNumber, or one of the states below
	// hasAbsent says that some cell may be cellAbsent, which is wrong once a key is added.
	hasAbsent bool
	// minKeys is the number of keys from which the grid is tried again, after it was too large.
	minKeys int

	rowCells []uint32 // buffer: the cell of each row, in the order of the rows
	first    []int32  // buffer: the first row of each unknown cell
	unknown  []uint32 // buffer: these cells
}

// The states of a cell.
const (
	cellUnknown = iota
	cellAbsent
	firstCellNumber
)

const (
	// maxGridCells keeps a grid in the L2 cache. The limits of a directTable apply too.
	maxGridCells = 1 << 18
	// minGridRows is how many rows a hash table looks up before it gets a grid.
	minGridRows = 512
)

// A gridAxis is the dimension of one column. A code is its own position. For integers, position 0 is null, and low is at 1.
type gridAxis struct {
	domain dictionary.Domain // 0 for integers
	low    int64
	size   uint64 // number of positions
}

// suitsGrid reports whether all columns have integers or codes.
func suitsGrid(columns []*batch.Vector) bool {
	return len(columns) > 0 && !slices.ContainsFunc(columns, func(v *batch.Vector) bool { return v.Codes == nil && !integral(v.Kind) })
}

// lookupInGrid is lookup by the table's keyGrid. It returns false if it has done nothing, because a grid does not suit the keys.
func (t *hashTable) lookupInGrid(columns []*batch.Vector, rows, numbers []int32, add bool) bool {
	g := t.grid
	if g != nil && g.hasAbsent && add {
		g.clear()
	}
	if g == nil {
		t.lookedUp = uint16(min(int(t.lookedUp)+len(rows), minGridRows))
	}
	if g == nil && (t.noGrid || t.lookedUp < minGridRows) || g != nil && t.count < g.minKeys || !suitsGrid(columns) {
		return false
	}
	if g == nil {
		g = &keyGrid{axes: make([]gridAxis, len(columns))}
		t.grid = g
	}
	if !g.locate(columns, rows) {
		if !g.resize(columns, rows, min(max(maxSlotsPerKey*(t.count+len(rows)), minSlots), maxGridCells)) {
			clear(g.axes)
			g.cells, g.minKeys = nil, 2*t.count+1
			return false
		}
		g.locate(columns, rows)
	}
	if g.read(rows, numbers) {
		return true
	}
	g.findUnknown(rows)
	t.lookupHashed(columns, g.first, numbers, add)
	for n, i := range g.first {
		g.cells[g.unknown[n]] = numbers[i] + firstCellNumber
	}
	g.hasAbsent = g.hasAbsent || !add
	g.read(rows, numbers)
	return true
}

// clear forgets all key numbers.
func (g *keyGrid) clear() {
	clear(g.cells)
	g.hasAbsent, g.minKeys = false, 0
}

// locate sets rowCells. It returns false if a row is outside of the grid.
func (g *keyGrid) locate(columns []*batch.Vector, rows []int32) bool {
	if len(g.cells) == 0 {
		return false
	}
	g.rowCells = batch.Resize(g.rowCells[:0], len(rows))
	for c, v := range columns {
		if !g.axes[c].addPositions(v, rows, g.rowCells) {
			return false
		}
	}
	return true
}

// addPositions appends the position of each row to its cell, as a digit. It returns false if a row has no position.
func (a *gridAxis) addPositions(v *batch.Vector, rows []int32, cells []uint32) bool {
	cells, size := cells[:len(rows)], uint32(a.size)
	if !integral(v.Kind) {
		codes := v.Codes.Rows
		for n, i := range rows {
			cells[n] = cells[n]*size + uint32(codes[i])
		}
		return a.domain == v.Codes.Domain && uint64(v.Codes.Count) <= a.size
	}
	ints, low, values := v.Ints, uint64(a.low), a.size-1
	if len(v.Nulls) == 0 && len(rows) == len(ints) {
		return addOffsets(cells, ints, low, size)
	}
	for n, i := range rows {
		if cells[n] *= size; v.Null(int(i)) {
			continue
		}
		offset := uint64(ints[i]) - low
		if offset >= values {
			return false
		}
		cells[n] += uint32(offset) + 1
	}
	return true
}

// addOffsets is addPositions for all rows of integers without nulls.
func addOffsets(cells []uint32, ints []int64, low uint64, size uint32) bool {
	cells = cells[:len(ints)]
	for i, x := range ints {
		offset := uint64(x) - low
		if offset >= uint64(size-1) {
			return false
		}
		cells[i] = cells[i]*size + uint32(offset) + 1
	}
	return true
}

// resize empties the grid, and extends it to the values of some rows. It returns false if that takes more than most cells.
func (g *keyGrid) resize(columns []*batch.Vector, rows []int32, most int) bool {
	cells := uint64(1)
	for c, v := range columns {
		a := &g.axes[c]
		if integral(v.Kind) {
			a.extend(v, rows)
		} else if count := uint64(v.Codes.Count); a.domain != v.Codes.Domain {
			a.domain, a.size = v.Codes.Domain, count
		} else if count > a.size {
			a.size = count + count/spareShare
		}
		if cells *= a.size; cells > uint64(most) {
			return false
		}
	}
	g.cells, g.hasAbsent = batch.Resize(g.cells[:0], int(cells)), false
	return true
}

// An axis that must grow gets 1/spareShare more positions than it needs, so that ascending keys do not empty the grid in each batch.
const spareShare = 4

// extend extends an axis of integers to the values of some rows. If they are too far apart, its size exceeds maxGridCells.
func (a *gridAxis) extend(v *batch.Vector, rows []int32) {
	oldLow, oldHigh := int64(math.MaxInt64), int64(math.MinInt64)
	if a.size > 1 {
		oldLow, oldHigh = a.low, a.low+int64(a.size-2)
	}
	low, high := oldLow, oldHigh
	for _, i := range rows {
		if !v.Null(int(i)) {
			low, high = min(low, v.Ints[i]), max(high, v.Ints[i])
		}
	}
	switch span := uint64(high) - uint64(low); {
	case low > high:
		a.size = 1
		return
	case span >= maxGridCells || low < math.MinInt64+maxGridCells || high > math.MaxInt64-maxGridCells:
		a.size = maxGridCells + 1
		return
	case a.size > 1 && low < oldLow:
		low -= int64(span / spareShare)
	case a.size > 1 && high > oldHigh:
		high += int64(span / spareShare)
	}
	a.low, a.size = low, uint64(high-low)+2
}

// read writes the key number of each row, and reports whether all cells are known.
func (g *keyGrid) read(rows, numbers []int32) (all bool) {
	cells, rowCells, least := g.cells, g.rowCells[:len(rows)], int32(0)
	if len(rows) > 0 && int(rows[len(rows)-1]) == len(rows)-1 { // the first rows, without gaps
		numbers = numbers[:len(rowCells)]
		for i, at := range rowCells {
			cell := cells[at]
			numbers[i] = cell - firstCellNumber
			least |= cell - cellAbsent
		}
		return least >= 0
	}
	for n, i := range rows {
		cell := cells[rowCells[n]]
		numbers[i] = cell - firstCellNumber
		least |= cell - cellAbsent
	}
	return least >= 0
}

// findUnknown sets first and unknown, and marks these cells as absent for now.
func (g *keyGrid) findUnknown(rows []int32) {
	g.first, g.unknown = g.first[:0], g.unknown[:0]
	for n, at := range g.rowCells[:len(rows)] {
		if g.cells[at] == cellUnknown {
			g.cells[at], g.first, g.unknown = cellAbsent, append(g.first, rows[n]), append(g.unknown, at)
		}
	}
}
