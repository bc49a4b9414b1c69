package shard

import (
	"fmt"

	"github.com/phantomdb/phantomdb/consensus/codec"
)

// fenceAnswer is the first byte of an answer of the fence, as opposed to the store.
const fenceAnswer = 0xff

// The second byte of an answer of the fence. answerStale, for a header that the command did not
// fit, and answerApplied, for a Control, are followed by the header.
const (
	answerMalformed = iota
	answerStale
	answerApplied
)

// A StaleError says that a command was proposed for another generation of the shard and was not
// applied.
type StaleError struct{ Header *Header }

func (e *StaleError) Error() string {
	return "shard: the command is for another generation: the shard is now " + e.Header.String()
}

// ParseResult decodes the result of a command for the store. It returns the store's answer, a
// *StaleError, or an error for a malformed command, which was not applied.
func ParseResult(data []byte) ([]byte, error) {
	if len(data) == 0 || data[0] != fenceAnswer {
		return data, nil
	}
	h, err := parseHeaderAnswer(data, answerStale)
	if err == nil {
		err = &StaleError{h}
	}
	return nil, err
}

// ParseControlResult decodes the result of a Control. It returns the header after the change, or a
// *StaleError with the header that the Control did not fit.
func ParseControlResult(data []byte) (*Header, error) {
	if len(data) > 1 && data[0] == fenceAnswer && data[1] == answerStale {
		_, err := ParseResult(data)
		return nil, err
	}
	return parseHeaderAnswer(data, answerApplied)
}

// parseHeaderAnswer decodes the header in an answer of the fence whose second byte is want. Any
// other answer is an error.
func parseHeaderAnswer(data []byte, want byte) (*Header, error) {
	if len(data) < 2 || data[0] != fenceAnswer || data[1] != want {
		return nil, fmt.Errorf("shard: the command is %w: answer %x", codec.ErrMalformed, data[:min(2, len(data))])
	}
	return ParseHeader(data[2:])
}

func encodeHeaderAnswer(status byte, h *Header) []byte {
	return h.Append([]byte{fenceAnswer, status})
}
