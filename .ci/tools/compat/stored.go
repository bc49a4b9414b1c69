package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"go/token"
	"go/types"
	"os"
	"path/filepath"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
)

// A storedAPI is the API of a release in a file.
type storedAPI struct {
	Program  [sha256.Size]byte // the hash of the compat that wrote it: another one may read an API differently
	Module   string
	Packages []storedPackage
	Names    []string
}

type storedPackage struct {
	Path       string
	ExportData []byte
}

// loadRelease returns the API in a directory that never changes. It keeps the API in a file beside the directory.
func loadRelease(dir string) (*api, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	program, err := os.ReadFile(self)
	if err != nil {
		return nil, err
	}
	file, sum := filepath.Clean(dir)+".api", sha256.Sum256(program)
	var stored storedAPI
	if text, err := os.ReadFile(file); err == nil && gob.NewDecoder(bytes.NewReader(text)).Decode(&stored) == nil && stored.Program == sum {
		return stored.decode()
	}
	a, err := loadAPI(dir)
	if err != nil {
		return nil, err
	}
	stored = storedAPI{Program: sum, Module: a.module.Path, Names: a.names}
	for _, p := range a.module.Packages {
		var data bytes.Buffer
		if err := gcexportdata.Write(&data, nil, p); err != nil {
			return nil, err
		}
		stored.Packages = append(stored.Packages, storedPackage{p.Path(), data.Bytes()})
	}
	if err := stored.write(file); err != nil {
		return nil, err
	}
	return stored.decode() // so that the first run compares what later ones do
}

// write renames a complete file, because another gate may be reading.
func (s *storedAPI) write(file string) error {
	f, err := os.CreateTemp(filepath.Dir(file), "api")
	if err != nil {
		return err
	}
	if err := errors.Join(gob.NewEncoder(f).Encode(s), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), file)
}

func (s *storedAPI) decode() (*api, error) {
	a := &api{module: &apidiff.Module{Path: s.Module}, names: s.Names}
	set, imports := token.NewFileSet(), map[string]*types.Package{}
	for _, stored := range s.Packages {
		p, err := gcexportdata.Read(bytes.NewReader(stored.ExportData), set, imports, stored.Path)
		if err != nil {
			return nil, err
		}
		a.module.Packages = append(a.module.Packages, p)
	}
	return a, nil
}
