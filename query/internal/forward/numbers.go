package forward

import (
	"encoding/binary"
	"slices"
)

// MaxSpare bounds the Spare numbers of a Request, and those that the work borrows beyond its need.
const MaxSpare = 256

// Spare are numbers of sequences that the origin has drawn for some work, in their order. nextval returns these first, wherever the work
// then runs. So a statement that a Probe has stopped leaves no gap.
type Spare []SpareNumber

// A SpareNumber is a number of the sequence with an OID.
type SpareNumber struct{ Sequence, N int64 }

// Add appends numbers of a sequence.
func (s *Spare) Add(sequence int64, numbers []int64) {
	for _, n := range numbers {
		*s = append(*s, SpareNumber{sequence, n})
	}
}

// Take removes and returns up to n numbers of a sequence.
func (s *Spare) Take(sequence int64, n int) (numbers []int64) {
	*s = slices.DeleteFunc(*s, func(k SpareNumber) bool {
		if k.Sequence != sequence || len(numbers) == n {
			return false
		}
		numbers = append(numbers, k.N)
		return true
	})
	return numbers
}

// Count returns how many numbers of a sequence there are.
func (s *Spare) Count(sequence int64) (n int) {
	for _, k := range *s {
		if k.Sequence == sequence {
			n++
		}
	}
	return n
}

func appendSpare(b []byte, k SpareNumber) []byte {
	return binary.AppendVarint(binary.AppendVarint(b, k.Sequence), k.N)
}

func (r *reader) spare() SpareNumber { return SpareNumber{r.Varint(), r.Varint()} }

// A Draw sums up the calls of nextval for one sequence in forwarded work.
type Draw struct {
	Sequence, Last int64
	Count          int
}

// AddDraw adds calls of nextval to a list, in which the sequence of the last call comes last.
func AddDraw(list []Draw, d Draw) []Draw {
	if i := slices.IndexFunc(list, func(o Draw) bool { return o.Sequence == d.Sequence }); i >= 0 {
		d.Count += list[i].Count
		list = slices.Delete(list, i, i+1)
	}
	return append(list, d)
}
