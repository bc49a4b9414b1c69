package ddl

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// fixedDatabaseOptions are the options that ALTER DATABASE takes too, each with its only value.
var fixedDatabaseOptions = map[string]string{"connection_limit": "-1", "allow_connections": "on", "is_template": "off"}

// checkDatabaseOptions checks the options of CREATE DATABASE, or with a nil dir those of ALTER DATABASE.
func checkDatabaseOptions(dir *catalog.Directory, options []*pgquery.Node) error {
	var seen []string
	given := map[string]string{}
	for _, n := range options {
		name := n.GetDefElem().Defname
		switch {
		case slices.Contains(seen, name):
			return sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
		case dir == nil && name != "tablespace" && fixedDatabaseOptions[name] == "":
			return sqlstate.New(sqlstate.SyntaxError, "option %q not recognized", name)
		}
		seen = append(seen, name)
		if d := n.GetDefElem(); d.Arg != nil { // not DEFAULT
			given[name] = syntax.OptionText(d)
			if err := checkDatabaseOption(dir, name, given[name]); err != nil {
				return err
			}
		}
	}
	return checkDatabaseLocale(given)
}

// templateDatabases are PostgreSQL's template databases. Both mean an empty database.
var templateDatabases = []string{"template0", "template1"}

// checkDatabaseOption checks one option. It accepts options of PostgreSQL only with the values that describe every database here.
func checkDatabaseOption(dir *catalog.Directory, name, text string) error {
	switch name {
	case "owner", "collation_version":
	case "strategy":
		if !slices.Contains([]string{"wal_log", "file_copy"}, strings.ToLower(text)) {
			return sqlstate.New(sqlstate.InvalidParameterValue, "invalid create database strategy %q", text).With("", "Write wal_log or file_copy, or leave it out.")
		}
	case "lc_collate", "lc_ctype", "locale": // see checkDatabaseLocale
	case "locale_provider", "icu_locale":
		if name == "icu_locale" || !strings.EqualFold(text, "libc") {
			return errDatabaseLocale(name, text)
		}
	case "template":
		if !slices.Contains(templateDatabases, text) && dir.Databases[text] == nil {
			return sqlstate.New(sqlstate.UndefinedDatabase, "template database %q does not exist", text).SuggestName(text, catalogcache.DatabaseNames(dir))
		}
	case "encoding":
		if !settings.IsUTF8(text) && text != "6" { // PostgreSQL's number of UTF8
			return sqlstate.New(sqlstate.FeatureNotSupported, "encoding %q is not supported", text).With("", "All databases use UTF8. Convert the data on the client.")
		}
	case "tablespace":
		if !strings.EqualFold(text, "pg_default") {
			return sqlstate.New(sqlstate.UndefinedObject, "tablespace %q does not exist", text)
		}
	case "connection_limit", "allow_connections", "is_template":
		if on, ok := settings.ParseOnOff(text); ok {
			text = on
		}
		if usual := fixedDatabaseOptions[name]; text != usual {
			return sqlstate.New(sqlstate.FeatureNotSupported, "%s of a database is only supported as %s", strings.ReplaceAll(name, "_", " "), usual)
		}
	default:
		return sqlstate.New(sqlstate.SyntaxError, "option %q not recognized", name)
	}
	return nil
}

// checkDatabaseLocale refuses options that ask for another order of strings or other letters. locale stands for both parts.
func checkDatabaseLocale(given map[string]string) error {
	optionFor := func(part string) string {
		if _, isGiven := given[part]; isGiven {
			return part
		}
		return "locale"
	}
	if name := optionFor("lc_collate"); !settings.IsNeutralLocale(given[name]) {
		return errDatabaseLocale(name, given[name])
	}
	if name := optionFor("lc_ctype"); given[name] != "" && !settings.IsUnicodeLocale(given[name]) {
		return errDatabaseLocale(name, given[name])
	}
	return nil
}

func errDatabaseLocale(option, text string) error {
	const hint = "Leave the locale out, or write LC_COLLATE 'C' LC_CTYPE '" + system.CharacterLocale + "'."
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s %q is not supported: write LOCALE '%s' instead", option, text, system.CharacterLocale).
		With("In all databases strings sort by their bytes, and all letters of Unicode have a case.", hint)
}
