package transport

import (
	"bytes"
	"io"
	"os"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// The error of a read says why a connection has ended, whatever the size of the frame.
func TestReadBodyKeepsTheError(t *testing.T) {
	for _, size := range []int{100, 2 * maxBodyStep} {
		for cause, want := range map[error]error{os.ErrDeadlineExceeded: os.ErrDeadlineExceeded, io.EOF: io.ErrUnexpectedEOF} {
			half := io.MultiReader(bytes.NewReader(make([]byte, size/2)), iotest.ErrReader(cause))
			_, err := newFrameReader(half, size).readBody(size, false)
			require.ErrorIs(t, err, want, "%d bytes", size)
		}
	}
}
