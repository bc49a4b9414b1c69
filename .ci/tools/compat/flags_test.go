package main

import (
	"go/parser"
	"go/token"
	"slices"
	"testing"
)

func TestFlagsOfCalledFunctions(t *testing.T) {
	var all flagDefiners
	for in, text := range map[string]string{
		"a": `package a
			func run() { p := &plan{}; fs := flag.NewFlagSet("load", 0); fs.Bool("n", false, ""); p.define(fs) }
			func (p *plan) define(fs *flag.FlagSet) { fs.Int("c", 1, ""); b.Common(fs); p.define(fs) }
			func (o other) define(fs *flag.FlagSet) { fs.Int("another-receiver", 1, "") }
			func unused(fs *flag.FlagSet) { fs.Int("removed", 1, "") }`,
		"b": `package b
			func Common(fs *flag.FlagSet) { fs.StringVar(&s, "out", "", "") }
			func define(fs *flag.FlagSet) { fs.Int("other", 1, "") }`,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), in, text, 0)
		if err != nil {
			t.Fatal(err)
		}
		all.add(in, file)
	}
	if got, want := all.names(), []string{"flag load --n", "flag load --c", "flag load --out"}; !slices.Equal(got, want) {
		t.Errorf("%q, expected %q", got, want)
	}
}
