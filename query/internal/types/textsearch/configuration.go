package textsearch

import (
	"iter"
	"strings"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/english"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Configuration turns the words of a text into lexemes.
type Configuration struct {
	Name      string
	stem      func(*snowballstem.Env) bool // nil: words stay as they are
	stopWords map[string]bool
}

// The configurations. English is the default one.
var (
	Simple  = &Configuration{Name: "simple"}
	English = &Configuration{Name: "english", stem: english.Stem, stopWords: wordSet(englishStopWords)}
)

// englishStopWords are those of the Snowball project, as far as PostgreSQL has them.
const englishStopWords = `i me my myself we our ours ourselves you your yours yourself yourselves he him his himself she her hers herself it its
itself they them their theirs themselves what which who whom this that these those am is are was were be been being have has had having do does did
doing a an the and but if or because as until while of at by for with about against between into through during before after above below to from up
down in out on off over under again further then once here there when where why how all any both each few more most other some such no nor not only
own same so than too very s t can will just don should now`

// otherLanguages have configurations in PostgreSQL, and none here.
var otherLanguages = wordSet(`arabic armenian basque catalan danish dutch finnish french german greek hindi hungarian indonesian irish italian
lithuanian nepali norwegian portuguese romanian russian serbian spanish swedish tamil turkish yiddish`)

// wordSet returns the set of the words in a text, which white space separates.
func wordSet(words string) map[string]bool {
	set := map[string]bool{}
	for w := range strings.FieldsSeq(words) {
		set[w] = true
	}
	return set
}

// FindConfiguration returns a configuration by its name, which can have the schema pg_catalog.
func FindConfiguration(name string) (*Configuration, error) {
	switch bare := strings.Trim(strings.TrimPrefix(strings.ToLower(name), "pg_catalog."), `"`); {
	case bare == English.Name:
		return English, nil
	case bare == Simple.Name:
		return Simple, nil
	case otherLanguages[bare]:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "text search configuration %q is not supported", bare).With("", "The supported configurations are english and simple.")
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "text search configuration %q does not exist", name)
}

// maxStemmedBytes is the length of the longest word that PostgreSQL gives to a stemmer.
const maxStemmedBytes = 1000

// lexeme returns the lexeme of a token, or "" for a stop word. env is scratch space.
func (c *Configuration) lexeme(kind tokenKind, token string, env *snowballstem.Env) string {
	token = strings.ToLower(token)
	switch {
	case kind != word || c.stem == nil || len(token) > maxStemmedBytes:
		return token
	case c.stopWords[token]:
		return ""
	}
	env.SetCurrent(token)
	c.stem(env)
	return env.Current()
}

// lexemes returns the lexemes of some texts with their positions, from 1. Stop words have a position and no lexeme. A position
// stays free after each text with lexemes, so that no phrase spans two. It skips tokens longer than maxLexemeBytes.
func (c *Configuration) lexemes(p *interrupt.Poller, texts ...string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		position, env := 0, snowballstem.NewEnv("")
		for _, text := range texts {
			gap := 0
			for kind, token := range tokens(p, text) {
				if len(token) > maxLexemeBytes {
					continue
				}
				position++
				if token = c.lexeme(kind, token, env); token == "" {
					continue
				}
				if gap = 1; !yield(min(position, maxPosition), token) {
					return
				}
			}
			position += gap
		}
	}
}

// Vector implements to_tsvector, of a text or of the strings of a JSON document.
func (c *Configuration) Vector(p *interrupt.Poller, texts ...string) (Vector, error) {
	var list []Lexeme
	places := map[string]int{}
	for position, w := range c.lexemes(p, texts...) {
		i, seen := places[w]
		if !seen {
			i, places[w] = len(list), len(list)
			list = append(list, Lexeme{Word: w})
		}
		if l := &list[i]; len(l.Positions) < maxPositions-1 { // one fewer than a literal can have, as in PostgreSQL
			l.Positions = append(l.Positions, Position(position))
		}
	}
	return NewVector(list)
}
