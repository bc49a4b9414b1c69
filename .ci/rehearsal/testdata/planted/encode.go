// Package planted has the function in which a rehearsal plants a regression.
package planted

// buffers is the number of allocations. The rehearsal changes it.
const buffers = 1

func encodeRow(row []byte) (encoded []byte) {
	for range buffers {
		encoded = append(make([]byte, 0, 1<<16), row...)
	}
	return encoded
}
