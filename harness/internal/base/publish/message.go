package publish

import (
	"net/url"
	"os"
	"slices"
	"strings"
	"unicode"
)

// listedVariable matches the variables whose values are for others: local directories, and what selects and sizes a measurement.
var listedVariable = lazy(`^((OLD)?PWD|HOME|TMPDIR|RUNNER_TEMP|GITHUB_WORKSPACE|GO(ROOT|PATH|(MOD)?CACHE|TOOLCHAIN)|PHANTOM_(MODE|MATRIX|DIR|DISK|NET|PROFILE)|` +
	`BENCHGATE_(BENCH|PACKAGES|TAGS|THRESHOLD|ACCEPT|FAIL_ON|BASE|MERGE|MIGRATIONS|WORKLOAD))$`)

// credential matches a secret in each second group: the password of a URL, a token in its place, that of an address such as
// me:secret@tcp(db1), and that of a keyword or of a URL's parameter.
var credential = lazy(`(?i)(://[^:/\s]*:)(\S+)@|(https?://)([^:/\s]+)@|(\b\w+:)([^\s/]\S*)@(?:tcp|unix)?[(/]|` +
	`((?:password|passwd|pwd|secret|token|api_?key)=)('(?:[^'\\]|\\.)*'|[^\s&]+)`)

// WithoutCredentials returns a text with ? for each password of an address in it.
func WithoutCredentials(text string) string {
	for _, at := range credentialsIn(text) {
		text = text[:at[0]] + "?" + text[at[1]:]
	}
	return text
}

// credentialsIn returns the start and the end of each credential, the last one first.
func credentialsIn(text string) (spans [][2]int) {
	if !strings.ContainsAny(text, "@=") {
		return nil
	}
	for _, groups := range credential().FindAllStringSubmatchIndex(text, -1) {
		for i := 4; i < len(groups); i += 4 {
			if groups[i] >= 0 {
				spans = append(spans, [2]int{groups[i], groups[i+1]})
			}
		}
	}
	slices.Reverse(spans)
	return spans
}

// Message returns what a user's program or server has said, with ? for each credential and each value in the given arguments or commands,
// and with $NAME for the value of a variable.
func Message(text string, given ...string) string { return hide(text, secretsOf(given)) }

// A secret is a value that a program may repeat.
type secret struct{ value, placeholder string }

const (
	// Shorter values are mostly common words, such as on or main. The environment has many.
	minGivenBytes, minVariableBytes = 4, 6
	// A value below wordBytes is hidden only as a whole word.
	wordBytes = 8
)

// secretsOf returns the values in some arguments and in the environment, the longest first.
func secretsOf(given []string) (all []secret) {
	add := func(value, placeholder string, minBytes int) {
		if len(value) >= minBytes && !isNumber(value) { // a number is a size or a count, as in a result
			all = append(all, secret{value, placeholder})
		}
		for _, at := range credentialsIn(value) { // a driver repeats the parts of an address
			password := strings.Trim(value[at[0]:at[1]], "'")
			decoded, _ := url.PathUnescape(password)
			for _, form := range []string{password, decoded} {
				if len(form) >= minGivenBytes {
					all = append(all, secret{form, "?"})
				}
			}
		}
	}
	addWords := func(text, placeholder string, minBytes int) {
		for word := range strings.FieldsFuncSeq(text, func(c rune) bool { return strings.ContainsRune(" \t\r\n'\"", c) }) {
			name, value, _ := strings.Cut(word, "=")
			add(value, placeholder, minBytes)
			if !strings.HasPrefix(name, "-") {
				add(word, placeholder, minBytes)
			}
		}
	}
	for _, text := range given {
		addWords(text, "?", minGivenBytes)
	}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if listedVariable().MatchString(name) {
			continue
		}
		for line := range strings.Lines(value) {
			add(strings.TrimSpace(line), "$"+name, minVariableBytes)
		}
		if strings.HasPrefix(value, "-") { // options, as in PGOPTIONS
			addWords(value, "$"+name, minVariableBytes)
		}
	}
	slices.SortStableFunc(all, func(a, b secret) int { return len(b.value) - len(a.value) })
	return all
}

// hide replaces the secrets in one pass, so that no placeholder is taken for another secret.
func hide(text string, secrets []secret) string {
	secrets = slices.DeleteFunc(slices.Clone(secrets), func(s secret) bool { return !strings.Contains(text, s.value) })
	isInWord := func(i int) bool {
		return i >= 0 && i < len(text) && (unicode.IsLetter(rune(text[i])) || text[i] == '_')
	}
	var kept strings.Builder
	for at := 0; at < len(text); {
		i := slices.IndexFunc(secrets, func(s secret) bool {
			return strings.HasPrefix(text[at:], s.value) && (len(s.value) >= wordBytes || (!isInWord(at-1) && !isInWord(at+len(s.value))))
		})
		if i < 0 {
			kept.WriteByte(text[at])
			at++
		} else {
			kept.WriteString(secrets[i].placeholder)
			at += len(secrets[i].value)
		}
	}
	return WithoutCredentials(kept.String())
}
