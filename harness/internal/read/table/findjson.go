package table

import (
	"encoding/json"
	"errors"
	"regexp"
	"strings"
)

var (
	// jsonStart matches an object or an array of objects at the start of a line, also in a Markdown code span.
	jsonStart = regexp.MustCompile("(?m)^[ \t]*(?:`+(?:json)?[ \t]*)?" + `(\{\s*["}]|\[\s*[\[{\]])`)
	// A JSON string has no line breaks, so that a line that begins like this is not in one.
	commentLine = regexp.MustCompile(`(?m)^[ \t]*(#|//).*`)
	quoteMarks  = regexp.MustCompile(`(?m)^[ \t]*(> ?)+`) // of Markdown and mail
	// answerKey matches a field that every supported answer has, or its error.
	answerKey = regexp.MustCompile(`(?i)"(status|data|metric|values|Datapoints|MetricDataResults)"\s*:`)
)

// findJSON returns the JSON document in a text, or nil if the text is a table. People paste it with what surrounds it: a Markdown fence,
// comments, the command or the HTTP headers above it, and a prompt or remarks below.
func findJSON(text string) (json.RawMessage, error) {
	text = commentLine.ReplaceAllString(quoteMarks.ReplaceAllString(plainBlanks.Replace(text), ""), "")
	errorAt := func(offset int, format string, args ...any) error {
		return Row{Line: 1 + strings.Count(text[:offset], "\n")}.errorf(format, args...)
	}
	// next returns the start of the first document from an offset on, or -1.
	next := func(offset int) int {
		if at := jsonStart.FindStringSubmatchIndex(text[offset:]); at != nil {
			return offset + at[2]
		}
		return -1
	}
	start := next(0)
	if start < 0 || (strings.TrimSpace(text[:start]) != "" && !answerKey.MatchString(text[start:])) { // it is a note on a table
		return nil, nil
	}
	var document json.RawMessage
	decoder := json.NewDecoder(strings.NewReader(text[start:]))
	if err := decoder.Decode(&document); err != nil {
		end := len(strings.TrimRight(text, "\n"))
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			end = start + int(syntax.Offset) - 1
		}
		return nil, errorAt(end, "not the JSON of Prometheus or CloudWatch: %v: expected a whole answer", err)
	}
	if second := next(start + int(decoder.InputOffset())); second >= 0 {
		return nil, errorAt(second, "a second JSON document: expected one in a file")
	}
	return document, nil
}
