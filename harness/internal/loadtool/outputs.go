package loadtool

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/phantomdb/phantomdb/harness/internal/wholefile"
)

// prepareOutputs creates the folder of --artifacts, and returns an error for each output that cannot be written. The folder comes
// first, because the files may be in it.
func (p *plan) prepareOutputs() error {
	var errs []error
	check := func(flag, path string, probe func(string) error) {
		if path == "" {
			return
		}
		err := probe(path)
		if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
			err = pathErr.Err // without the name of the temporary file
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s %s cannot be written: %w", flag, path, err))
		}
	}
	check("--artifacts", p.artifacts, createWritableFolder)
	if p.out != "-" {
		check("--out", p.out, checkWritableFile)
	}
	check("--page", p.page, checkWritableFile)
	return errors.Join(errs...)
}

// createWritableFolder creates a folder if it is missing, and returns an error if nothing can be created in it.
func createWritableFolder(path string) error {
	if err := os.MkdirAll(path, 0o750); err != nil {
		return err
	}
	probe, err := os.MkdirTemp(path, "")
	if err != nil {
		return err
	}
	return os.Remove(probe)
}

// checkWritableFile returns an error if wholefile.Write cannot create path. An existing file keeps its content.
func checkWritableFile(path string) error {
	if info, err := os.Stat(path); err == nil && !info.IsDir() && !info.Mode().IsRegular() {
		return nil // to open and close a pipe would end its reader
	}
	f, err := wholefile.Create(path, "")
	if err != nil {
		return err
	}
	return f.Discard()
}
