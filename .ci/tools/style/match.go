package main

import (
	"go/scanner"
	"go/token"
	"slices"
	"strings"
)

// A fingerprint divides code into what a renaming keeps and what it changes. It has no comments and no spacing.
type fingerprint struct {
	shape string   // the tokens, with one placeholder for each name, qualified or not
	names []string // for each placeholder, its last identifier in lower case, which a move to another package keeps
}

func newFingerprint(code []byte) fingerprint {
	const placeholder = "_"
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(code)), code, nil, 0)
	var shape, names []string
	for {
		_, kind, text := s.Scan()
		switch {
		case kind == token.EOF:
			return fingerprint{strings.Join(shape, " "), names}
		case kind != token.IDENT, text == "nil", text == "true", text == "false":
			shape = append(shape, kind.String()+text)
		case slices.Equal(shape[max(len(shape)-2, 0):], []string{placeholder, "."}):
			shape = shape[:len(shape)-1]
			names[len(names)-1] = strings.ToLower(text)
		default:
			shape = append(shape, placeholder)
			names = append(names, strings.ToLower(text))
		}
	}
}

// renamed counts the names that differ from the names of a fingerprint with the same shape.
func (f fingerprint) renamed(old fingerprint) (count int) {
	for i, name := range f.names {
		if name != old.names[i] {
			count++
		}
	}
	return count
}

// sameLine has the ways to recognize an old line among the lines of its shape, the surest first. The shape alone is not enough: each
// a && b || c that was ever deleted would excuse a new one.
var sameLine = []func(f, old finding) bool{
	func(f, old finding) bool { return f.code.renamed(old.code) == 0 && f.file == old.file },
	func(f, old finding) bool { return f.code.renamed(old.code) == 0 },
	func(f, old finding) bool { return f.declaration.shape == old.declaration.shape },
	func(f, old finding) bool { return 2*f.code.renamed(old.code) <= len(f.code.names) },
}

// withoutOld removes the findings that the base had. An old finding excuses only one, so a copy is new.
func withoutOld(findings, before []finding) []finding {
	byShape := map[string][]finding{}
	for _, old := range before {
		byShape[old.code.shape] = append(byShape[old.code.shape], old)
	}
	for _, same := range sameLine {
		findings = slices.DeleteFunc(findings, func(f finding) bool {
			candidates := byShape[f.code.shape]
			i := slices.IndexFunc(candidates, func(old finding) bool { return same(f, old) })
			if i >= 0 {
				byShape[f.code.shape] = slices.Delete(candidates, i, i+1)
			}
			return i >= 0
		})
	}
	return findings
}
