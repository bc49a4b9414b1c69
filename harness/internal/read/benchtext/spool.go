package benchtext

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
)

const (
	// spoolBytes is how much text a spool keeps in memory before it writes to its file.
	spoolBytes = 4 << 20
	// maxUnwrittenBytes bounds the text in memory if there is no temporary file, as in a read-only container.
	maxUnwrittenBytes = 256 << 20
)

// A spool stores streams of lines for another pass: in memory while they are short, and then in a temporary file. The
// input itself cannot be read twice if it is a pipe.
type spool struct {
	streams  []*stream
	buffered int // bytes in the buffers of all streams
	file     *os.File
	size     int64
	fileErr  error // why nothing more can be written
}

// A stream has the lines of one source: a package, a container or a CI job.
type stream struct {
	source string // as in Line
	order  int    // of its source, by first appearance
	last   string // its last line
	// The encoded lines are in these parts of the file, and then in buffer.
	parts  []*io.SectionReader
	buffer []byte
}

// newStream adds an empty stream.
func (s *spool) newStream(source string, order int) *stream {
	s.streams = append(s.streams, &stream{source: source, order: order})
	return s.streams[len(s.streams)-1]
}

// add appends a line to a stream, as its number, its length with Cut as the lowest bit, and its text.
func (s *spool) add(to *stream, line Line) {
	if s.buffered > maxUnwrittenBytes {
		return // each returns the error
	}
	size, before := uint64(len(line.Text))<<1, len(to.buffer)
	if line.Cut {
		size |= 1
	}
	to.buffer = append(binary.AppendUvarint(binary.AppendUvarint(to.buffer, uint64(line.Number)), size), line.Text...)
	to.last = line.Text
	if s.buffered += len(to.buffer) - before; s.buffered > spoolBytes && s.fileErr == nil {
		s.fileErr = s.flush()
	}
}

// flush moves the buffers of all streams to the file.
func (s *spool) flush() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "benchtext-*"); err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // so that a killed process leaves nothing; on Windows, close removes it
	}
	for _, one := range s.streams {
		if len(one.buffer) == 0 {
			continue
		}
		n, err := s.file.Write(one.buffer)
		if err != nil {
			return err
		}
		one.parts = append(one.parts, io.NewSectionReader(s.file, s.size, int64(n)))
		one.buffer, s.size, s.buffered = nil, s.size+int64(n), s.buffered-n
	}
	return nil
}

// each calls visit with the lines of a stream. It can be called once for each stream.
func (s *spool) each(from *stream, visit func(Line) bool) error {
	if s.buffered > maxUnwrittenBytes {
		return fmt.Errorf("input of more than %d MiB needs a temporary file: %w", maxUnwrittenBytes>>20, s.fileErr)
	}
	var parts []io.Reader
	for _, part := range from.parts {
		parts = append(parts, part)
	}
	r := bufio.NewReaderSize(io.MultiReader(append(parts, bytes.NewReader(from.buffer))...), min(bufferBytes, int(min(s.size, bufferBytes))+len(from.buffer)))
	var text []byte
	for {
		number, err := binary.ReadUvarint(r)
		if errors.Is(err, io.EOF) {
			return nil
		}
		size, sizeErr := binary.ReadUvarint(r)
		text = append(text[:0], make([]byte, size>>1)...)
		_, textErr := io.ReadFull(r, text)
		if err := errors.Join(err, sizeErr, textErr); err != nil {
			return fmt.Errorf("temporary file: %w", err)
		}
		if !visit(Line{Text: string(text), Number: int(number), Cut: size&1 != 0, Source: from.source}) {
			return nil
		}
	}
}

// close frees the memory and the file.
func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close()
		_ = os.Remove(s.file.Name())
	}
	*s = spool{}
}
