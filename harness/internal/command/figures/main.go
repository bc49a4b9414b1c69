package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"text/template"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: figures TEMPLATES NAME RESULTS")
		os.Exit(cli.StatusBadInput)
	}
	switch err := render(os.Stdout, os.Args[1], os.Args[2], os.Args[3]); {
	case errors.Is(err, errMissed):
		os.Exit(cli.StatusMiss)
	case err != nil:
		fmt.Fprintln(os.Stderr, "figures:", err)
		os.Exit(cli.StatusBadInput)
	}
}

var errMissed = errors.New("a ratio has missed its goal")

var functions = template.FuncMap{
	"number":  textfmt.Thousands,
	"ms":      func(ns float64) string { return textfmt.Thousands(ns / 1e6) },
	"us":      func(ns float64) string { return textfmt.Thousands(ns / 1e3) },
	"percent": func(share float64) string { return fmt.Sprintf("%.0f %%", 100*share) },
	"base":    path.Base,
	"over":    func(a, b float64) float64 { return a / b },
}

// render writes one definition of a file of templates for a file of results.
func render(w io.Writer, templates, name, results string) error {
	s, err := readSource(results)
	if err != nil {
		return err
	}
	t, err := template.New(filepath.Base(templates)).Funcs(functions).ParseFiles(templates)
	if err != nil {
		return err
	}
	if err := t.ExecuteTemplate(w, name, s); err != nil || !s.missed {
		return err
	}
	return errMissed
}
