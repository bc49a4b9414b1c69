package hlc

import (
	"encoding/binary"
	"fmt"
	"time"
)

// A Timestamp is a hybrid logical timestamp: the physical time in microseconds since 1970 in the
// upper 52 bits, which last until 2112, and a logical counter below it. An overflow of the counter
// carries into the physical time. Timestamps compare as integers; zero is the lowest.
type Timestamp uint64

// counterBits is the width of the logical counter.
const counterBits = 12

// Max is above all timestamps of a clock.
const Max = ^Timestamp(0)

// At returns the lowest timestamp with physical time t: 0 before 1970, and Max if t is too late.
func At(t time.Time) Timestamp {
	switch us := t.UnixMicro(); {
	case us < 0:
		return 0
	case us > int64(Max>>counterBits):
		return Max
	default:
		return Timestamp(us) << counterBits
	}
}

// Time returns the physical time of t.
func (t Timestamp) Time() time.Time { return time.UnixMicro(int64(t >> counterBits)) }

// Add adds d to the physical time and keeps the counter. The result saturates at 0 and Max.
func (t Timestamp) Add(d time.Duration) Timestamp {
	if d < 0 {
		return t - min(t, durationToDelta(-d))
	}
	return t + min(Max-t, durationToDelta(d))
}

// durationToDelta converts a duration of whole microseconds to a difference of timestamps, at most Max.
func durationToDelta(d time.Duration) Timestamp {
	if us := Timestamp(d / time.Microsecond); d >= 0 && us <= Max>>counterBits {
		return us << counterBits
	}
	return Max
}

// Sub returns the difference between the physical times of t and o.
func (t Timestamp) Sub(o Timestamp) time.Duration {
	return time.Duration(int64(t>>counterBits)-int64(o>>counterBits)) * time.Microsecond
}

// Next returns the lowest timestamp above t, at most Max.
func (t Timestamp) Next() Timestamp { return t + min(1, Max-t) }

// Prev returns the highest timestamp below t, at least 0.
func (t Timestamp) Prev() Timestamp { return t - min(1, t) }

// String returns the physical time in seconds since 1970 and the counter.
func (t Timestamp) String() string {
	us := uint64(t >> counterBits)
	return fmt.Sprintf("%d.%06d+%d", us/1e6, us%1e6, uint64(t)&(1<<counterBits-1))
}

// Size is the length of an encoded timestamp in bytes.
const Size = 8

// AppendDescending appends an encoding that sorts in descending order of timestamps, so that the
// latest version of a key comes first.
func (t Timestamp) AppendDescending(b []byte) []byte {
	return binary.BigEndian.AppendUint64(b, ^uint64(t))
}

// Descending decodes the encoding of AppendDescending.
func Descending(b []byte) (Timestamp, error) {
	if len(b) != Size {
		return 0, fmt.Errorf("hlc: timestamp of %d bytes, expected %d", len(b), Size)
	}
	return Timestamp(^binary.BigEndian.Uint64(b)), nil
}
