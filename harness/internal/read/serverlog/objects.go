package serverlog

import "bufio"

// MaxRecordBytes bounds a record of the log, and so a statement. Longer ones are left out.
const MaxRecordBytes = 16 << 20

// objects reads flat JSON objects, which are the records of a log. It does not depend on line breaks. nextCSV reads a csvlog.
type objects struct {
	in      *bufio.Reader
	most    int    // maximum size of an object in bytes
	text    []byte // of the object
	broken  int    // objects without a beginning or an end
	tooLong int
	// isSkipping says that a broken record is counted, and no other has begun since.
	isSkipping bool
}

// countBroken counts a broken record once, however many pieces it has.
func (o *objects) countBroken() {
	if !o.isSkipping {
		o.broken++
	}
	o.isSkipping = true
}

// next returns the text of the next object, or io.EOF. The text is valid until the next call. It counts and skips
// objects that are truncated or too long.
func (o *objects) next() ([]byte, error) {
	o.text = o.text[:0]
	isOpen, isQuoted, isEscaped, length := false, false, false, 0
	for {
		c, err := o.in.ReadByte()
		if err != nil {
			if isOpen {
				o.countBroken()
			}
			return nil, err
		}
		switch {
		case isEscaped:
			isEscaped = false
		case isQuoted && c == '\n': // a JSON string has no raw newline
			o.countBroken()
			isOpen, isQuoted = false, false
		case c == '\\' && isQuoted:
			isEscaped = true
		case c == '"' && isOpen:
			isQuoted = !isQuoted
		case c == '{' && !isQuoted:
			if isOpen {
				o.countBroken()
			}
			isOpen, length, o.text, o.isSkipping = true, 0, o.text[:0], false
		case c == '}' && !isOpen:
			o.countBroken()
		}
		if !isOpen {
			continue
		}
		if length++; length <= o.most {
			o.text = append(o.text, c)
		}
		if c == '}' && !isQuoted {
			if length <= o.most {
				return o.text, nil
			}
			o.tooLong++
			isOpen = false
		}
	}
}
