package system

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The OIDs of the objects of text search, as in PostgreSQL.
const (
	defaultParser    = 3722
	simpleTemplate   = 3727
	snowballTemplate = 13150
	simpleDictionary = 3765
	englishStemmer   = 13163
	simpleConfig     = 3748
	englishConfig    = 13164
)

// tokenTypes are the kinds of tokens of the default parser, numbered from 1, each with the dictionary that the configuration
// english has for it. 0 means that no configuration indexes it.
var tokenTypes = []struct {
	alias, description string
	english            int
}{
	{"asciiword", "Word, all ASCII", englishStemmer}, {"word", "Word, all letters", englishStemmer}, {"numword", "Word, letters and digits", simpleDictionary},
	{"email", "Email address", simpleDictionary}, {"url", "URL", simpleDictionary}, {"host", "Host", simpleDictionary},
	{"sfloat", "Scientific notation", simpleDictionary}, {"version", "Version number", simpleDictionary},
	{"hword_numpart", "Hyphenated word part, letters and digits", simpleDictionary}, {"hword_part", "Hyphenated word part, all letters", englishStemmer},
	{"hword_asciipart", "Hyphenated word part, all ASCII", englishStemmer}, {"blank", "Space symbols", 0}, {"tag", "XML tag", 0}, {"protocol", "Protocol head", 0},
	{"numhword", "Hyphenated word, letters and digits", simpleDictionary}, {"asciihword", "Hyphenated word, all ASCII", englishStemmer},
	{"hword", "Hyphenated word, all letters", englishStemmer}, {"url_path", "URL path", simpleDictionary}, {"file", "File or path name", simpleDictionary},
	{"float", "Decimal notation", simpleDictionary}, {"int", "Signed integer", simpleDictionary}, {"uint", "Unsigned integer", simpleDictionary}, {"entity", "XML entity", 0},
}

// parserTokens describes the rows of ts_token_type(). There is only one parser.
var parserTokens = &Relation{Schema: Catalog, Name: "ts_token_type", Columns: []Column{
	{Name: "tokid", Type: value.Type{Kind: value.Int4}}, {Name: "alias", Type: text}, {Name: "description", Type: text},
}}

// fillTokenTypes adds the rows of ts_token_type().
func fillTokenTypes(_ *pgCatalog, add func(row)) {
	for i, t := range tokenTypes {
		add(row{"tokid": i + 1, "alias": t.alias, "description": t.description})
	}
}

// fillTextParsers adds the rows of pg_ts_parser.
func fillTextParsers(_ *pgCatalog, add func(row)) {
	add(row{"oid": defaultParser, "prsname": "default", "prsnamespace": namespaces[Catalog]})
}

// fillTextTemplates adds the rows of pg_ts_template.
func fillTextTemplates(_ *pgCatalog, add func(row)) {
	add(row{"oid": simpleTemplate, "tmplname": "simple", "tmplnamespace": namespaces[Catalog]})
	add(row{"oid": snowballTemplate, "tmplname": "snowball", "tmplnamespace": namespaces[Catalog]})
}

// fillTextDictionaries adds the rows of pg_ts_dict.
func fillTextDictionaries(_ *pgCatalog, add func(row)) {
	add(row{"oid": simpleDictionary, "dictname": "simple", "dictnamespace": namespaces[Catalog], "dictowner": ownerOID, "dicttemplate": simpleTemplate})
	add(row{
		"oid": englishStemmer, "dictname": "english_stem", "dictnamespace": namespaces[Catalog], "dictowner": ownerOID, "dicttemplate": snowballTemplate,
		"dictinitoption": "language = 'english', stopwords = 'english'",
	})
}

// fillTextConfigurations adds the rows of pg_ts_config.
func fillTextConfigurations(_ *pgCatalog, add func(row)) {
	add(row{"oid": simpleConfig, "cfgname": "simple", "cfgnamespace": namespaces[Catalog], "cfgowner": ownerOID, "cfgparser": defaultParser})
	add(row{"oid": englishConfig, "cfgname": "english", "cfgnamespace": namespaces[Catalog], "cfgowner": ownerOID, "cfgparser": defaultParser})
}

// fillTextMappings adds the rows of pg_ts_config_map.
func fillTextMappings(_ *pgCatalog, add func(row)) {
	for i, t := range tokenTypes {
		if t.english != 0 {
			add(row{"mapcfg": simpleConfig, "maptokentype": i + 1, "mapseqno": 1, "mapdict": simpleDictionary})
			add(row{"mapcfg": englishConfig, "maptokentype": i + 1, "mapseqno": 1, "mapdict": t.english})
		}
	}
}

// dictionaryName returns the name of a text search dictionary, empty if there is none with the OID.
func dictionaryName(_ *pgCatalog, oid uint32) string {
	return map[uint32]string{simpleDictionary: "simple", englishStemmer: "english_stem", extension.UnaccentDictionary: "unaccent"}[oid]
}

// findDictionary returns the OID of a text search dictionary.
func findDictionary(w *pgCatalog, text string) (uint32, error) {
	schema, name := catalog.SplitRelationLiteral(text)
	// The scope of a table has the extension's functions, but not the extension.
	if name == "unaccent" && slices.ContainsFunc(w.schema.FunctionsNamed(schema, name), func(f *catalog.Function) bool { return f.Extension == name }) {
		return extension.UnaccentDictionary, nil
	}
	for _, oid := range []uint32{simpleDictionary, englishStemmer} {
		if dictionaryName(w, oid) == name && (schema == "" || schema == Catalog) {
			return oid, nil
		}
	}
	return 0, sqlstate.New(sqlstate.UndefinedObject, "text search dictionary %q does not exist", text)
}
