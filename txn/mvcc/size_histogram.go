package mvcc

import (
	"slices"
	"sort"
	"strings"
)

const (
	// maxCells bounds the cells of a histogram, which each replica keeps in memory.
	maxCells = 64
	// A cell of several rows has at most 1/cellDivisor of the bytes, or minCellBytes. Any two neighbours have more, so coarsen leaves at most
	// 2*cellDivisor+1 cells.
	cellDivisor  = 24
	minCellBytes = 256
	// maxCellKeyBytes bounds the start of a cell, and so the keys of splits. Rows that differ only after so many bytes stay together.
	maxCellKeyBytes = 256
)

// A cell has the bytes of the rows from a key up to the start of the next cell.
type cell struct {
	start string
	bytes int64
	// isOneRow says that all bytes are those of the row at start and its attachments.
	isOneRow bool
}

func sumOf(cells []cell) (bytes int64) {
	for _, c := range cells {
		bytes += c.bytes
	}
	return bytes
}

// A histogram collects rows in cells of about equal bytes. A larger row has a cell of its own.
type histogram struct {
	cells     []cell
	bytes     int64
	cellBytes int64 // the limit of a cell of several rows
}

// addRow adds a row after all others.
func (h *histogram) addRow(key []byte, bytes int64) {
	h.bytes += bytes
	if !h.extendLast(bytes) {
		h.cells = append(h.cells, cell{string(key), bytes, len(key) < maxCellKeyBytes})
		h.coarsen()
	}
}

// extendLast adds bytes to the last cell, if they fit.
func (h *histogram) extendLast(bytes int64) bool {
	if len(h.cells) == 0 {
		return false
	}
	last := &h.cells[len(h.cells)-1]
	if last.bytes+bytes > max(h.cellBytes, minCellBytes) {
		return false
	}
	last.bytes += bytes
	last.isOneRow = false
	return true
}

// coarsen joins neighbours if there are too many cells.
func (h *histogram) coarsen() {
	fine := h.cells
	if len(fine) <= maxCells {
		return
	}
	h.cells, h.cellBytes = fine[:0], h.bytes/cellDivisor
	for _, c := range fine {
		if !h.extendLast(c.bytes) {
			h.cells = append(h.cells, c)
		}
	}
}

// cutCells returns how many cells start below a key, and whether the last of them may have rows on both sides.
func cutCells(cells []cell, key string) (below int, isInside bool) {
	below = sort.Search(len(cells), func(i int) bool { return cells[i].start >= key })
	if below == 0 || (below < len(cells) && cells[below].start == key) {
		return below, false
	}
	last := &cells[below-1]
	return below, !last.isOneRow || strings.HasPrefix(key, last.start) // the latter may be among the row's attachments
}

// divideCells returns the cells on each side of a key. It halves a cell that the key is inside, and guessed bounds the error of that.
func divideCells(cells []cell, key string) (left, right []cell, guessed int64) {
	below, isInside := cutCells(cells, key)
	left, right = slices.Clone(cells[:below]), cells[below:]
	if !isInside {
		return left, right, 0
	}
	last := &left[below-1]
	half := last.bytes / 2
	last.bytes -= half
	return left, slices.Concat([]cell{{start: key, bytes: half}}, right), last.bytes
}

// overlappingCells returns the cells that may have rows in [start, end). An empty end means no upper bound.
func overlappingCells(cells []cell, start, end string) []cell {
	if end != "" {
		below, _ := cutCells(cells, end)
		cells = cells[:below]
	}
	below, isInside := cutCells(cells, start)
	if isInside {
		below--
	}
	return cells[below:]
}
