package jsonb

import "strings"

// Key is the type with which EachScalar reports the key of a member.
const Key = Object

// EachScalar calls visit for the keys and scalars of the document in their order, with their text.
func (t Text) EachScalar(visit func(of Type, text string)) error {
	l := lexer{text: string(t), decode: true}
	for {
		if err := l.next(); err != nil || l.token == endToken {
			return err
		}
		switch {
		case l.atKey():
			visit(Key, l.str)
		case l.token == stringToken:
			visit(String, l.str)
		case !l.atPunctuation():
			visit(typeOf[l.token], l.text[l.start:l.end])
		}
	}
}

// MapStrings returns the document without blanks, and with each string other than a key replaced by its result of with.
func (t Text) MapStrings(with func(string) (string, error)) (Text, error) {
	var b []byte
	for l := (lexer{text: string(t), decode: true}); ; {
		if err := l.next(); err != nil || l.token == endToken {
			return Text(b), err
		}
		switch {
		case l.atKey():
			b = AppendQuoted(b, l.str)
		case l.token == stringToken:
			s, err := with(l.str)
			if err != nil {
				return "", err
			}
			b = AppendQuoted(b, s)
		default:
			b = append(b, l.text[l.start:l.end]...)
		}
	}
}

// checkEscapes returns an error if a string of the document is no valid text: it has \u0000 or half a surrogate pair.
func (t Text) checkEscapes() error {
	for rest, found := string(t), true; found; {
		_, rest, found = strings.Cut(rest, `\u`)
		if rest != "" && rest[0]|0x20 == 'd' || strings.HasPrefix(rest, "0000") {
			return t.EachScalar(func(Type, string) {})
		}
	}
	return nil
}

func (l *lexer) atKey() bool {
	return l.token == stringToken && strings.HasPrefix(strings.TrimLeft(l.text[l.end:], " \t\n\r"), ":")
}

func (l *lexer) atPunctuation() bool { return strings.IndexByte("{}[],:", byte(l.token)) >= 0 }
