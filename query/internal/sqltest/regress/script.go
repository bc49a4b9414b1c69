package main

import (
	"os"
	"regexp"
	"strings"
)

// A statement is what psql sends in one message.
type statement struct {
	SQL  string
	Line int
	// Input is the data of a COPY FROM.
	Input string
}

var (
	// token matches the next token of a script, as far as quoting and the ends of statements depend on it.
	token = regexp.MustCompile(`^(?s:--[^\n]*|/\*|[eE]'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|\$(?:[A-Za-z_]\w*)?\$|\w[\w$]*|::|:'\w+'|:\w+|\\;|\\[^\n]*|.)`)
	// copyFrom matches a COPY that reads standard input or a file.
	copyFrom    = regexp.MustCompile(`(?is)\bcopy\s[^;]*\bfrom\s+(stdin|'[^']*')`)
	beginAtomic = regexp.MustCompile(`(?i)\bbegin\s+atomic\b`)
	endsWithEnd = regexp.MustCompile(`(?i)\bend\s*$`)
)

// A splitter cuts a psql script into statements.
type splitter struct {
	script    string
	at        int
	variables map[string]string
	// text is the statement so far, which begins at the offset start and has depth open parentheses.
	text         strings.Builder
	start, depth int
	// unbound says that the statement names a variable without a value.
	unbound bool
	list    []statement
}

// splitScript returns the statements of a psql script. It reads the files that COPY names, below source. Of psql's commands it
// follows \set, \g and \copy of a data file; statements that need the variable of another one are left out.
func splitScript(script, source string) ([]statement, error) {
	s := splitter{script: script, variables: map[string]string{"abs_srcdir": source}}
	for s.at < len(script) {
		if s.text.Len() == 0 {
			s.start = s.at
		}
		t, ends := s.nextToken(), false
		switch {
		case t == ";" && s.depth <= 0:
			ends = !beginAtomic.MatchString(s.text.String()) || endsWithEnd.MatchString(s.text.String())
		case t == `\;`:
			t = ";"
		case t == "(":
			s.depth++
		case t == ")":
			s.depth--
		case strings.HasPrefix(t, `\copy `) && strings.Contains(t, "'data/"):
			s.text.WriteString(strings.Replace(t[1:], "'data/", "'"+source+"/data/", 1))
			ends = true
		case t[0] == '\\':
			s.setVariable(strings.Fields(t))
			t, ends = "", strings.HasPrefix(t, `\g`) && !strings.HasPrefix(t, `\getenv`)
		case t[0] == ':':
			t = s.substitute(t)
		case s.text.Len() == 0 && (strings.HasPrefix(t, "--") || strings.HasPrefix(t, "/*") || strings.TrimSpace(t) == ""):
			t = ""
		}
		if !ends {
			s.text.WriteString(t)
		} else if err := s.endStatement(); err != nil {
			return nil, err
		}
	}
	return s.list, nil
}

// nextToken consumes a token. A block comment and a dollar-quoted string are one token each.
func (s *splitter) nextToken() string {
	rest := s.script[s.at:]
	n := len(token.FindString(rest))
	switch t := rest[:n]; {
	case t == "/*":
		for depth := 1; depth > 0 && n < len(rest); n++ {
			if strings.HasPrefix(rest[n:], "/*") {
				depth, n = depth+1, n+1
			} else if strings.HasPrefix(rest[n:], "*/") {
				depth, n = depth-1, n+1
			}
		}
	case n > 1 && t[0] == '$':
		body, _, _ := strings.Cut(rest[n:], t)
		n = min(2*n+len(body), len(rest))
	}
	s.at += n
	return rest[:n]
}

// setVariable executes the words of a psql command if it is \set.
func (s *splitter) setVariable(words []string) {
	if len(words) < 3 || words[0] != `\set` {
		return
	}
	delete(s.variables, words[1])
	text := ""
	for _, w := range words[2:] {
		if name, ok := strings.CutPrefix(w, ":"); ok {
			if w, ok = s.variables[name]; !ok {
				return
			}
		}
		text += strings.Trim(w, "'")
	}
	s.variables[words[1]] = text
}

// substitute returns the value of :name or :'name'. An unknown :name stays, as it may be the bound of a slice.
func (s *splitter) substitute(t string) string {
	text, ok := s.variables[strings.Trim(t, ":'")]
	quoted := strings.HasSuffix(t, "'")
	switch {
	case !ok:
		s.unbound = s.unbound || quoted
		return t
	case quoted:
		return "'" + text + "'"
	}
	return text
}

// endStatement adds the statement so far to the list, with the data of a COPY, and begins the next one. It leaves out a
// statement that is empty or needs an unknown variable.
func (s *splitter) endStatement() error {
	st := statement{SQL: strings.TrimSpace(s.text.String()), Line: 1 + strings.Count(s.script[:s.start], "\n")}
	skip := s.unbound || st.SQL == ""
	s.text.Reset()
	s.depth, s.unbound = 0, false
	if skip {
		return nil
	}
	if m := copyFrom.FindStringSubmatch(st.SQL); m != nil && m[1][0] != '\'' {
		st.Input = s.inlineData()
	} else if m != nil && strings.HasPrefix(m[1][1:], s.variables["abs_srcdir"]) {
		data, err := os.ReadFile(strings.Trim(m[1], "'"))
		if err != nil {
			return err
		}
		st.SQL, st.Input = strings.Replace(st.SQL, m[1], "stdin", 1), string(data)
	}
	s.list = append(s.list, st)
	return nil
}

// inlineData consumes the lines up to \. and returns them. A COPY that is meant to fail has none: a statement comes first.
func (s *splitter) inlineData() string {
	_, rest, _ := strings.Cut(s.script[s.at:], "\n")
	n := 0
	for line := range strings.Lines(rest) {
		switch text := strings.TrimSuffix(line, "\n"); {
		case text == `\.`:
			s.at = len(s.script) - len(rest) + n + len(line)
			return rest[:n]
		case strings.HasSuffix(text, ";") || strings.Contains(text, "; --") || strings.Contains(text, ";\t"):
			return ""
		}
		n += len(line)
	}
	return ""
}
