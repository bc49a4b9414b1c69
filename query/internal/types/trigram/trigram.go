package trigram

import (
	"fmt"
	"hash/crc32"
	"math/bits"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"
)

// A trigram holds three ASCII characters, or three bytes of the hash of other characters. The first byte is the most significant.
type trigram uint32

// signBits are flipped in a trigram, because PostgreSQL sorts the bytes as signed numbers.
const signBits = 0x808080

func pack(window string) trigram {
	if len(window) == 3 {
		return (trigram(window[0])<<16 | trigram(window[1])<<8 | trigram(window[2])) ^ signBits
	}
	// PostgreSQL's legacy CRC shifts left through the reflected table, so package crc32 cannot compute it.
	crc := ^uint32(0)
	for i := range len(window) {
		crc = crc<<8 ^ crc32.IEEETable[byte(crc>>24)^window[i]]
	}
	return trigram(bits.ReverseBytes32(^crc)>>8) ^ signBits
}

func (t trigram) String() string {
	packed := uint32(t ^ signBits)
	text := string([]byte{byte(packed >> 16), byte(packed >> 8), byte(packed)})
	if packed&signBits != 0 || strings.ContainsFunc(text, func(r rune) bool { return r != ' ' && isDelimiter(r) }) {
		return fmt.Sprintf("0x%06x", packed)
	}
	return text
}

// characters are those that words can have. Indexes store trigrams, so this version must never change.
var characters = rangetable.Assigned("15.0.0")

func isDelimiter(r rune) bool {
	if r >= utf8.RuneSelf && !unicode.Is(characters, r) {
		return true
	}
	return !unicode.IsLetter(r) && !unicode.In(r, unicode.Nd, unicode.Nl, unicode.Other_Alphabetic)
}

// extract returns the trigrams in text order. boundary[i] reports a word boundary before trigram i, or after the last trigram.
func extract(text string) (sequence []trigram, boundary []bool) {
	for word := range strings.FieldsFuncSeq(text, isDelimiter) {
		padded := []rune("  " + strings.ToLower(word) + " ")
		for i := range len(padded) - 2 {
			sequence = append(sequence, pack(string(padded[i:i+3])))
			boundary = append(boundary, i == 0)
		}
	}
	return sequence, append(boundary, true)
}

func sortedSet(text string) []trigram {
	sequence, _ := extract(text)
	slices.Sort(sequence)
	return slices.Compact(sequence)
}

// Terms returns the distinct trigrams that each text with a part has. Unless the part begins or ends the text, its first or last word may go on.
func Terms(part string, begins, ends bool) (terms []string) {
	sequence, _ := extract(part)
	if first, _ := utf8.DecodeRuneInString(part); !begins && !isDelimiter(first) {
		sequence = sequence[2:]
	}
	if last, _ := utf8.DecodeLastRuneInString(part); !ends && !isDelimiter(last) {
		sequence = sequence[:max(0, len(sequence)-1)]
	}
	slices.Sort(sequence)
	for _, t := range slices.Compact(sequence) {
		terms = append(terms, string([]byte{byte(t >> 16), byte(t >> 8), byte(t)}))
	}
	return terms
}

// Show is show_trgm: the distinct trigrams of text. A hash appears in hexadecimal, unless its bytes look like a trigram.
func Show(text string) []string {
	set := sortedSet(text)
	shown := make([]string, len(set))
	for i, t := range set {
		shown[i] = t.String()
	}
	return shown
}
