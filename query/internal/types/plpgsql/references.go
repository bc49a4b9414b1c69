package plpgsql

import (
	"slices"
	"strings"
)

// A Reference is a name in a body that stands where a type or a function does.
type Reference struct {
	Namespace, Name string // the first is empty if it is not written
	IsType          bool
}

// References returns the calls in a body, and the types of its casts, typed literals and declarations. It goes by the tokens alone, so
// keywords are among them. It returns none if the body has a lexical error.
func References(body string) (list []Reference) {
	tokens, err := tokenize(body)
	if err != nil {
		return nil
	}
	is := func(i int, kind tokenKind, text string) bool {
		return i >= 0 && i < len(tokens) && tokens[i].kind == kind && (text == "" || tokens[i].text == text)
	}
	declares := false
	for i, t := range tokens {
		declares = declares && !is(i, wordToken, "begin") || is(i, wordToken, "declare")
		if t.kind != wordToken && t.kind != nameToken || is(i+1, symbolToken, ".") {
			continue
		}
		r, first := Reference{Name: t.text}, i
		if is(i-1, symbolToken, ".") && i >= 2 {
			r.Namespace, first = tokens[i-2].text, i-2
		}
		r.IsType = is(first-1, symbolToken, "::") || is(first-1, wordToken, "as") && !is(i+1, symbolToken, ",") || is(i+1, stringToken, "") ||
			declares && (is(first-1, wordToken, "constant") || is(first-2, symbolToken, ";") || is(first-2, wordToken, "declare"))
		if r.IsType || is(i+1, symbolToken, "(") {
			list = append(list, r)
		}
	}
	return list
}

// Relations returns the names in a body that follow FROM, JOIN, INTO or UPDATE. As it goes by the tokens alone, variables are among them.
func Relations(body string) (list []Reference) {
	tokens, _ := tokenize(body)
	for i := 1; i < len(tokens); i++ {
		before, t := tokens[i-1], tokens[i]
		if before.kind != wordToken || !slices.Contains([]string{"from", "join", "into", "update"}, before.text) || t.kind != wordToken && t.kind != nameToken {
			continue
		}
		if i+2 < len(tokens) && tokens[i+1].kind == symbolToken && tokens[i+1].text == "." {
			list = append(list, Reference{Namespace: t.text, Name: tokens[i+2].text})
		} else {
			list = append(list, Reference{Name: t.text})
		}
	}
	return list
}

// RelationLiterals returns the strings in a body that name a relation: those that are cast to regclass, and the first arguments of the
// functions for which takesClass is true.
func RelationLiterals(body string, takesClass func(name string) bool) (list []string) {
	tokens, _ := tokenize(body)
	for i, t := range tokens {
		if t.kind != stringToken || t.text[0] != '\'' {
			continue
		}
		isArgument := i >= 2 && tokens[i-1].text == "(" && takesClass(tokens[i-2].text)
		if isArgument || (tokens[i+1].text == "::" && tokens[i+2].text == "regclass") {
			list = append(list, strings.ReplaceAll(t.text[1:len(t.text)-1], "''", "'"))
		}
	}
	return list
}
