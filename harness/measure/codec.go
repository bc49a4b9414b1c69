package measure

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// totals precede the buckets in the encoding. A log has only the buckets, and so loses the exact mean and minimum.
type totals struct {
	Count    int64
	Sum      float64
	Min, Max time.Duration
}

// Encode returns the values for another process. Nothing is rounded.
func (h *Histogram) Encode() []byte {
	c := Capture{count: h.count, sum: h.sum, min: h.min, max: h.max}
	last := int32(0)
	for b := range h.Buckets() {
		c.bins, last = c.bins.append(last, bucketOf(b.Low), b.Count), bucketOf(b.Low)
	}
	return c.Encode()
}

// Encode returns the values for another process. Nothing is rounded.
func (c *Capture) Encode() []byte {
	data, _ := binary.Append(nil, binary.LittleEndian, totals{c.count, c.sum, c.min, c.max}) // it has a fixed size
	return append(data, c.bins...)
}

// Decode replaces the values by those that Encode has written.
func (h *Histogram) Decode(data []byte) error {
	var c Capture
	if err := c.Decode(data); err != nil {
		return err
	}
	*h = *c.Histogram()
	return nil
}

// Decode replaces the values by those that Encode has written.
func (c *Capture) Decode(data []byte) error {
	var t totals
	n, err := binary.Decode(data, binary.LittleEndian, &t)
	if err != nil {
		return fmt.Errorf("histogram: %w", err)
	}
	decoded := Capture{count: t.Count, sum: t.Sum, min: t.Min, max: t.Max}
	for rest, last := data[n:], 0; len(rest) > 0; {
		distance, a := binary.Uvarint(rest)
		count, b := binary.Uvarint(rest[max(a, 0):])
		if a <= 0 || b <= 0 || distance >= uint64(buckets-last) || count > uint64(max(t.Count, 0)) {
			return errors.New("histogram: a malformed bucket")
		}
		decoded.bins, last = decoded.bins.append(0, int32(distance), int64(count)), last+int(distance)
		rest, t.Count = rest[a+b:], t.Count-int64(count)
	}
	if t.Count != 0 {
		return errors.New("histogram: its buckets do not add up to its count")
	}
	*c = decoded
	return nil
}
