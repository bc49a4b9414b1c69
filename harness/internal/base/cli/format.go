package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

// A Format is a flag such as --json. Alone it prints the result in that format instead of the text. --json=FILE writes the file, and leaves
// the text. Parse refuses a file of another kind.
type Format struct {
	wholefile.Output // its Path is "-" for standard output, and empty without the flag
	// isArgument tells the word after the flag from its file: see AcceptSeparateFile. By default a file needs the format's extension.
	isArgument func(word string) bool
}

// Define adds the flag. what names its output in the help.
func (f *Format) Define(fs *flag.FlagSet, name, what string, kind wholefile.Kind) *Format {
	f.Output = wholefile.Output{Flag: "--" + name, Kind: kind}
	extension := "." + strings.Replace(name, "markdown", "md", 1)
	f.AcceptSeparateFile(func(word string) bool { return filepath.Ext(word) != extension })
	fs.Var(f, name, "print "+what+" instead of the text; --"+name+"=FILE writes it to a file")
	return f
}

// AcceptSeparateFile keeps the released spelling --json FILE. The word after the flag is then its file, unless it is a flag, an address, a
// file of another kind, or isArgument, which may be nil, says otherwise.
func (f *Format) AcceptSeparateFile(isArgument func(word string) bool) {
	f.isArgument = func(word string) bool {
		return word != "-" && (strings.HasPrefix(word, "-") || isRemote(word) || f.Kind.IsOtherAt(word) || isArgument != nil && isArgument(word))
	}
}

// IsBoolFlag tells package flag that the value is optional.
func (*Format) IsBoolFlag() bool { return true }

func (f *Format) String() string { return f.Path }

// Set takes a truth value or a path.
func (f *Format) Set(value string) error {
	if on, err := strconv.ParseBool(value); err != nil {
		f.Path = value
	} else if f.Path = ""; on {
		f.Path = "-"
	}
	return nil
}

// Prints reports whether the format replaces the text on standard output.
func (f *Format) Prints() bool { return f.Path == "-" }

// DefineJSON adds the flag --json.
func (f *Format) DefineJSON(fs *flag.FlagSet) { f.Define(fs, "json", "JSON", wholefile.ResultJSON) }

// A Form is a result in a format.
type Form struct {
	format *Format
	write  func(io.Writer) error
}

// Of returns the form that a function writes.
func (f *Format) Of(write func(io.Writer) error) Form { return Form{f, write} }

// JSON returns the form of a value.
func JSON[T any](f *Format, value T) Form {
	return f.Of(func(w io.Writer) error { return WriteJSON(w, value) })
}

// Show writes the forms that the user has asked for, and calls text unless one replaces it.
func Show(c *Console, text func(), forms ...Form) (err error) {
	if !slices.ContainsFunc(forms, func(f Form) bool { return f.format.Prints() }) {
		text()
	}
	for _, f := range forms {
		if f.format.Prints() {
			err = errors.Join(err, f.write(c.Out))
		} else if f.format.Path != "" {
			err = errors.Join(err, wholefile.Write(f.format.Path, f.write))
		}
	}
	return err
}

// joinSeparateFiles rewrites --json FILE as --json=FILE.
func joinSeparateFiles(fs *flag.FlagSet, args []string) []string {
	args = slices.Clone(args)
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		f := fs.Lookup(strings.TrimLeft(args[i], "-"))
		if f == nil || !strings.HasPrefix(args[i], "-") {
			continue
		}
		if format, ok := f.Value.(*Format); ok && !format.isArgument(args[i+1]) {
			path := args[i+1]
			if _, err := strconv.ParseBool(path); err == nil {
				path = "./" + path
			}
			args = slices.Replace(args, i, i+2, args[i]+"="+path)
		} else if !isSwitch(f) {
			i++ // its value
		}
	}
	return args
}

func isSwitch(f *flag.Flag) bool {
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

// checkFormats returns an error if two formats print, or if one would replace an argument, another format's file, or a file of another kind.
func checkFormats(fs *flag.FlagSet, arguments []string) error {
	var outputs []wholefile.Output
	var printing []string
	fs.Visit(func(f *flag.Flag) {
		if format, ok := f.Value.(*Format); ok {
			if outputs = append(outputs, format.Output); format.Prints() {
				printing = append(printing, format.Flag)
			}
		}
	})
	if len(printing) > 1 {
		return fmt.Errorf("%s: expected one of them", strings.Join(printing, " and "))
	}
	return wholefile.CheckOutputs(arguments, outputs...)
}
