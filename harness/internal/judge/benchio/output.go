package benchio

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// RejectOutputs reports whether an output would replace an input or a file of another kind, and prints the error.
func RejectOutputs(c *cli.Console, command string, inputs []string, outputs ...wholefile.Output) bool {
	err := wholefile.CheckOutputs(inputs, outputs...)
	if err != nil {
		cli.Complain(c, command, err)
	}
	return err != nil
}

// An Output is one output format of a report, with its file.
type Output struct {
	Flag, File string
	Write      func(io.Writer) error
	Quiet      bool // the caller names the file
	text       bytes.Buffer
	whole      *wholefile.File // holds the text until every form is written
}

// WriteFiles writes all formats to temporary files before it renames the first one, so that after an error the
// old files remain. It prints the format whose file is "-" to standard output, and skips formats without a file.
func WriteFiles(c *cli.Console, forms []*Output) (err error) {
	forms = slices.DeleteFunc(forms, func(f *Output) bool { return f.File == "" })
	piped := ""
	defer func() {
		for _, f := range forms {
			if f.whole != nil {
				err = errors.Join(err, f.whole.Discard())
			}
		}
	}()
	for _, f := range forms {
		if f.File == "-" && piped != "" {
			return fmt.Errorf("%s - and %s -: expected one form on standard output", piped, f.Flag)
		}
		if f.File == "-" {
			piped = f.Flag
		}
		if err := f.Write(&f.text); err != nil {
			return err
		}
	}
	for _, f := range forms {
		if err := f.writeTemporary(); err != nil {
			return fmt.Errorf("%s: %w", f.Flag, err)
		}
	}
	for _, f := range forms {
		if f.File == "-" {
			_, err = f.text.WriteTo(c.Out)
		} else if err = f.whole.Commit(); err == nil && !f.Quiet {
			fmt.Fprintf(c.Err, "wrote %s\n", f.File)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", f.Flag, err)
		}
	}
	return nil
}

// writeTemporary writes the text durably to a temporary file beside its destination.
func (f *Output) writeTemporary() (err error) {
	if f.File == "-" {
		return nil
	}
	if f.whole, err = wholefile.Create(f.File, ""); err != nil {
		return err
	}
	_, err = f.whole.Write(f.text.Bytes())
	return errors.Join(err, f.whole.Sync())
}

// WriteReport writes the forms of a document, and prints its verdict unless one of them is on standard output.
func WriteReport(c *cli.Console, d *document.Document, forms []*Output) error {
	isPiped := slices.ContainsFunc(forms, func(f *Output) bool { return f.File == "-" })
	if err := WriteFiles(c, forms); err != nil || isPiped {
		return err
	}
	(&document.Document{Headline: d.Headline, Detail: d.Detail, Status: d.Status, Tone: d.Tone}).Print(c)
	return nil
}
