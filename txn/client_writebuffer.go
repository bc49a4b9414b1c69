package txn

import "errors"

// The write buffers of a client's transactions share ClientOptions.TotalBytes. If several are large at the same time, Stream sends
// them earlier, and refuses those that it cannot send.
const (
	// bufferedWriteBytes estimates the memory of a buffered write besides its key and value.
	bufferedWriteBytes = 128
	// bufferUnit is the unit in which buffers are counted. Smaller ones touch no shared counter.
	bufferUnit = 2 << 20
)

// ErrBuffersFull says that a transaction cannot buffer more writes, because others of its client have large buffers too.
var ErrBuffersFull = errors.New("the write buffers of the node are full")

// countBuffer updates the client's count for this transaction's buffer, and returns the count of the other transactions. It
// returns 0 for a small buffer.
func (t *Tx) countBuffer() (others int64) {
	size := int64(t.bytes+bufferedWriteBytes*len(t.list)) / bufferUnit * bufferUnit
	if t.ended != nil {
		size = 0
	}
	if size != t.countedBytes {
		t.c.bufferedBytes.Add(size - t.countedBytes)
		t.countedBytes = size
	}
	if size == 0 {
		return 0
	}
	return t.c.bufferedBytes.Load() - size
}
