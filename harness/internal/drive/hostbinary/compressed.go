package hostbinary

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"sync"
)

// A Binary is a compressed program. All hosts of a platform share one.
type Binary struct {
	gzipped    []byte
	PlainBytes int64
}

// Open returns the program in the format of gzip or as it is, and the size of that.
func (b *Binary) Open(gzipped bool) (io.Reader, int64, error) {
	if gzipped {
		return bytes.NewReader(b.gzipped), int64(len(b.gzipped)), nil
	}
	plain, err := gzip.NewReader(bytes.NewReader(b.gzipped))
	return plain, b.PlainBytes, err
}

func compress(path string) (*Binary, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the default level takes seconds longer
	if err != nil {
		return nil, err
	}
	size, err := io.Copy(w, f)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	return &Binary{out.Bytes(), size}, nil
}

var compressSelf = sync.OnceValues(func() (*Binary, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return compress(self)
})
