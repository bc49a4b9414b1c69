package exec

import "github.com/phantomdb/phantomdb/query/internal/types/batch"

// mostlyUnanswered reports whether this node must run the fragment for several buckets, and for at least half of them.
func mostlyUnanswered(answers [][][]byte) bool {
	n := 0
	for _, list := range answers {
		answered, err := isAnswered(list)
		if err != nil {
			return false
		}
		if !answered {
			n++
		}
	}
	return n > 2 && 2*n >= len(answers)
}

// answeredRows returns the rows in the answers of all buckets, in the order of the fragment. Answers that exceed the memory limit
// are spilled. here runs the fragment on this node for a bucket that no other node has answered.
func (g *gatherIter) answeredRows(answers [][][]byte, buckets []int, here func(bucket int) cursor) (_ cursor, err error) {
	o, r := g.gatherOp, g.r
	by := make([]int, len(o.Order))
	for i, k := range o.Order {
		if by[i], err = o.layout.find(k.Expr.ID); err != nil {
			return nil, err
		}
	}
	var parts []cursor
	held := make([][]byte, 0, len(answers)) // answers for the next call of readAnswers
	spilled, kept := spiller{reservation: reservation{r: r}, reportIndex: o.reportIndex}, int64(0)
	end := func() (err error) {
		if len(held) > 0 {
			parts, err = o.readAnswers(r, parts, held, by)
			held = held[len(held):]
		}
		return err
	}
	for i, list := range answers {
		answered, err := isAnswered(list)
		if err != nil {
			return nil, err
		}
		if !answered {
			if err := end(); err != nil {
				return nil, err
			}
			parts = append(parts, here(buckets[i]))
			continue
		}
		for _, b := range list {
			if kept += int64(len(b)); spilled.tryGrowTo(kept) {
				held = append(held, b[1:])
				continue
			}
			kept -= int64(len(b))
			next, err := spilled.spillAndRead(decodingCursor([][]byte{b[1:]}, &o.layout), &o.layout)
			if err == nil {
				err = end()
			}
			if err != nil {
				return nil, err
			}
			parts = append(parts, next)
		}
	}
	if err := end(); err != nil {
		return nil, err
	}
	if o.Order != nil && len(parts) > 1 {
		return spilled.releaseAtEnd(mergeSorted(parts, o.Order, by, &o.layout)), nil
	}
	return spilled.releaseAtEnd(chain(parts)), nil
}

// isAnswered reports whether other nodes have answered for a bucket. They do not if the answer would be
// too large. It returns the error in an answer.
func isAnswered(list [][]byte) (bool, error) {
	answered := list != nil
	for _, b := range list {
		switch {
		case len(b) == 0:
			return false, errMalformed
		case b[0] == answerError:
			return false, decodeError(b[1:])
		case b[0] == answerTooLarge:
			answered = false
		}
	}
	return answered, nil
}

// smallAnswersBytes bounds the sorted answers that are decoded all at once. Similar rows take a hundred
// times as much in memory.
const smallAnswersBytes = 8 << 10

// readAnswers appends cursors of the rows in some answers to parts. If the fragment has an order, each cursor is
// sorted.
func (o *gatherOp) readAnswers(r *run, parts []cursor, answers [][]byte, by []int) ([]cursor, error) {
	if o.Order == nil {
		return append(parts, decoderFor(r, o.decoderIndex, answers).begin(answers, &o.layout)), nil
	}
	if totalBytes(answers) <= smallAnswersBytes {
		all, err := decoderFor(r, o.decoderIndex, answers).merge(answers, o.Order, by, &o.layout)
		return append(parts, all), err
	}
	runs := make([]cursor, len(answers))
	for i := range answers {
		runs[i] = decodingCursor(answers[i:i+1], &o.layout)
	}
	if len(runs) == 1 {
		return append(parts, runs[0]), nil
	}
	return append(parts, mergeInBlocks(runs, o.Order, by, &o.layout)), nil
}

// chain returns a cursor that returns the rows of several cursors one after the other.
func chain(parts []cursor) cursor {
	return func() (*batch.Batch, error) {
		for len(parts) > 0 {
			b, err := parts[0]()
			if b != nil || err != nil {
				return b, err
			}
			parts[0], parts = nil, parts[1:] // frees what the cursor holds
		}
		return nil, nil
	}
}
