package dictionary

import (
	"hash/maphash"
	"strings"
	"sync/atomic"
)

// Codes stand for the values of some rows. Rows with the same code in the same domain have the same value, or are all null. Rows
// with different codes may have the same value too.
type Codes struct {
	Domain Domain
	Count  int      // all codes are below it; it may grow within a domain
	Rows   []uint16 // the code of each row
}

// A Domain identifies what codes mean, within this process. It is not 0.
type Domain uint64

var lastDomain atomic.Uint64

// NewDomain returns a domain that no codes have yet.
func NewDomain() Domain { return Domain(lastDomain.Add(1)) }

// Encoded is a group of strings.
type Encoded struct {
	Codes
	// Words has the string of each code. The first one stands for null.
	Words []string
	// Bytes is the memory of the codes, and of the words that these rows have added to the dictionary.
	Bytes int64
}

// The limits of one dictionary. They keep it, and what queries store for each code, in the CPU cache.
const (
	maxWords = 1 << 13
	maxBytes = 1 << 20
)

const (
	// wordBytes is the memory of a word without its characters: its slots, and its place in words and in the earlier arrays
	// of that slice, which earlier groups keep alive.
	wordBytes = 48
	// trialRows is how many rows a dictionary encodes before it gives up on a column whose strings hardly repeat.
	trialRows = 2048
	// minRowsPerWord is how well a full dictionary must have compressed for a new one to follow it, as in a column whose values
	// change over time.
	minRowsPerWord = 4
)

// A Dictionary encodes the groups of one column. The zero Dictionary is empty.
type Dictionary struct {
	domain    Domain
	words     []string // only appended to, because Encoded shares it
	slots     []uint16 // open addressing: a code; 0: free
	bytes     int64    // of words
	rows      int      // encoded so far
	abandoned bool
}

// Encode encodes strings, of which it keeps only copies. nulls says which ones are null, or is empty. Encode returns nil if the column
// has too many distinct strings.
func (d *Dictionary) Encode(texts []string, nulls []bool) *Encoded {
	if d.abandoned || d.rows >= trialRows && len(d.words) > d.rows-d.rows/16 {
		*d = Dictionary{abandoned: true}
		return nil
	}
	if e := d.encode(texts, nulls); e != nil {
		return e
	}
	*d = Dictionary{abandoned: d.rows < minRowsPerWord*len(d.words)}
	return d.Encode(texts, nulls)
}

// Bytes returns the memory of the words.
func (d *Dictionary) Bytes() int64 { return d.bytes }

// encode returns nil if the dictionary becomes full.
func (d *Dictionary) encode(texts []string, nulls []bool) *Encoded {
	if d.words == nil {
		d.domain, d.words, d.slots = NewDomain(), []string{""}, make([]uint16, 16)
	}
	codes, had := make([]uint16, len(texts)), d.bytes
	for i, s := range texts {
		if len(nulls) > 0 && nulls[i] {
			continue
		}
		slot := d.slotOf(s)
		if codes[i] = *slot; codes[i] != 0 {
			continue
		}
		if d.bytes += wordBytes + int64(len(s)); len(d.words) == maxWords || d.bytes > maxBytes {
			return nil
		}
		codes[i] = d.add(s, slot)
	}
	d.rows += len(texts)
	return &Encoded{Codes{d.domain, len(d.words), codes}, d.words, int64(2*len(codes)) + d.bytes - had}
}

var seed = maphash.MakeSeed()

// slotOf returns the slot with the code of s, or else the free slot for it.
func (d *Dictionary) slotOf(s string) *uint16 {
	for h := maphash.String(seed, s); ; h++ {
		if slot := &d.slots[h&uint64(len(d.slots)-1)]; *slot == 0 || d.words[*slot] == s {
			return slot
		}
	}
}

// add adds a word in its free slot, and returns its code.
func (d *Dictionary) add(s string, slot *uint16) uint16 {
	code := uint16(len(d.words))
	*slot, d.words = code, append(d.words, strings.Clone(s))
	if 2*len(d.words) > len(d.slots) {
		d.slots = make([]uint16, 2*len(d.slots))
		for i, word := range d.words[1:] {
			*d.slotOf(word) = uint16(i + 1)
		}
	}
	return code
}
