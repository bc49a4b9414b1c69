package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// blockBytes is the size of the uncompressed rows at which a block ends. A changed row makes the next backup
	// store its whole block again, and each block takes some hundred bytes in the manifest.
	blockBytes = 1 << 20
	// knownBytes is blockBytes for a range of an earlier backup. It is larger, so that the boundaries of ranges stay
	// the same while rows are added.
	knownBytes = 2 * blockBytes
	// maxBlockBytes bounds an uncompressed block. The last row can exceed knownBytes by its own size.
	maxBlockBytes = knownBytes + 256<<20
)

// A Block has the compressed rows of a key range.
type Block struct {
	// Next is the start of the rest of the requested range, empty if the block has all of it.
	Next []byte `json:",omitempty"`
	// Digest is the SHA-256 digest of the uncompressed rows. It is empty if there are none.
	Digest []byte `json:",omitempty"`
	Rows   int64  `json:",omitempty"`
	Bytes  int64  `json:",omitempty"` // uncompressed size of keys and values
	// Same says that the rows have the digest in the request, and that Data is omitted.
	Same bool `json:",omitempty"`

	Data []byte `json:"-"` // compressed
}

// A packer builds a block of rows.
type packer struct {
	raw      []byte
	maxBytes int
	b        Block
}

// add adds a row. If the block is full, it returns false and records the key as the block's Next.
func (p *packer) add(key string, value []byte) bool {
	if len(p.raw) >= p.maxBytes {
		p.b.Next = []byte(key)
		return false
	}
	p.raw = binary.AppendUvarint(p.raw, uint64(len(key)))
	p.raw = append(p.raw, key...)
	p.raw = binary.AppendUvarint(p.raw, uint64(len(value)))
	p.raw = append(p.raw, value...)
	p.b.Rows++
	p.b.Bytes += int64(len(key) + len(value))
	return true
}

// pack ends and compresses the block. If its digest equals known and it has the whole range, it omits the rows.
func (p *packer) pack(known []byte) (*Block, error) {
	if p.b.Rows == 0 {
		return &p.b, nil
	}
	sum := sha256.Sum256(p.raw)
	p.b.Digest = sum[:]
	if p.b.Same = len(p.b.Next) == 0 && bytes.Equal(p.b.Digest, known); p.b.Same {
		return &p.b, nil
	}
	c, err := coders()
	if err != nil {
		return nil, err
	}
	p.b.Data = c.pack.EncodeAll(p.raw, nil)
	return &p.b, nil
}

// A blockCoder compresses and decompresses blocks with Zstandard. Both functions are safe for concurrent use.
type blockCoder struct {
	pack   *zstd.Encoder
	unpack *zstd.Decoder
}

var coders = sync.OnceValues(func() (z blockCoder, err error) {
	var errs [2]error
	z.pack, errs[0] = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false))
	z.unpack, errs[1] = zstd.NewReader(nil, zstd.WithDecoderMaxMemory(maxBlockBytes))
	return z, errors.Join(errs[:]...)
})

// InitCoders creates the coders that all clusters of the process share, which otherwise happens at their first use. They
// contain channels, so a test must call it before it runs backups in more than one synctest bubble.
func InitCoders() error {
	c, err := coders()
	if err == nil {
		c.pack.EncodeAll([]byte{0}, nil) // the encoder makes its channel at its first block
	}
	return err
}

// ErrDamaged is wrapped by errors about corrupted blocks.
var ErrDamaged = errors.New("damaged")

// Unpack decompresses a block for Each. It returns an error that wraps ErrDamaged if the digest differs.
func Unpack(data, digest []byte) ([]byte, error) {
	c, err := coders()
	if err != nil {
		return nil, err
	}
	raw, err := c.unpack.DecodeAll(data, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if sum := sha256.Sum256(raw); !bytes.Equal(sum[:], digest) {
		return nil, fmt.Errorf("%w: SHA-256 is %x, expected %x", ErrDamaged, sum, digest)
	}
	return raw, nil
}

// Each calls visit for each row of a decompressed block. key and value share memory with raw.
func Each(raw []byte, visit func(key, value []byte) error) error {
	cut := func() (part []byte, ok bool) {
		n, k := binary.Uvarint(raw)
		if k <= 0 || uint64(len(raw)-k) < n {
			return nil, false
		}
		part, raw = raw[k:k+int(n)], raw[k+int(n):]
		return part, true
	}
	for len(raw) > 0 {
		key, ok := cut()
		value, whole := cut()
		if !ok || !whole {
			return fmt.Errorf("%w: a row is cut off", ErrDamaged)
		}
		if err := visit(key, value); err != nil {
			return err
		}
	}
	return nil
}
