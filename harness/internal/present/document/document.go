package document

import (
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// A Document is the result of a command.
type Document struct {
	// Title says what kind of result it is, such as "Performance gate". The terminal omits it.
	Title string
	// Headline is the verdict in one sentence.
	Headline string
	// Detail is a sentence or two that explain the headline. It may be empty.
	Detail string
	// Status is the exit status of the command.
	Status int
	// Tone is that of the headline. The default follows Status.
	Tone Tone
	// Facts are a few short phrases on what was measured, and where.
	Facts  []string
	Blocks []Block
}

// Add appends blocks.
func (d *Document) Add(blocks ...Block) { d.Blocks = append(d.Blocks, blocks...) }

func (d *Document) tone() Tone {
	switch {
	case d.Tone != Neutral:
		return d.Tone
	case d.Status == cli.StatusOK:
		return Good
	case d.Status == cli.StatusMiss:
		return Bad
	}
	return Open
}

// A Tone says how a reader should take a text. It is never the only sign: the words say it too.
type Tone uint8

// The tones.
const (
	Neutral Tone = iota
	Good
	Bad
	Open // undecided, or a warning
	Soft // less important
)

// A Style is the form of a span.
type Style uint8

// The styles.
const (
	Plain Style = iota
	Strong
	Code    // a name, a statement or a command
	Verdict // the word that judges a row; Markdown gives it a sign, since it has no colours
)

// A Span is a piece of text in one style.
type Span struct {
	Text  string
	Style Style
	Tone  Tone
	// Link is an https URL, or "#" and the ID of a section or a fold.
	Link string
}

// Text is running text. As a block it is a paragraph.
type Text []Span

// Say returns plain text.
func Say(text string) Text { return Text{{Text: text}} }

// Sayf returns formatted plain text.
func Sayf(format string, args ...any) Text { return Say(fmt.Sprintf(format, args...)) }

// Toned returns text in a tone.
func Toned(tone Tone, text string) Text { return Text{{Text: text, Tone: tone}} }

// Named returns a name or a statement as code.
func Named(text string) Text { return Text{{Text: text, Style: Code}} }

// Judged returns the word of a verdict.
func Judged(tone Tone, word string) Text { return Text{{Text: word, Style: Verdict, Tone: tone}} }

// String returns the words without their styles.
func (t Text) String() (words string) {
	for _, s := range t {
		words += s.Text
	}
	return words
}
