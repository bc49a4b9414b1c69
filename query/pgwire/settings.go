package pgwire

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// reportedNames are the settings that the server reports to clients with ParameterStatus, initially and after each
// change.
var reportedNames = [...]string{
	"application_name", "client_encoding", "DateStyle", "default_transaction_read_only", "integer_datetimes", "IntervalStyle", "server_encoding",
	"server_version", "standard_conforming_strings", "TimeZone",
}

// A startupSetting is a setting in the startup message.
type startupSetting struct{ name, text string }

// applyStartupSettings applies the settings of the startup message, and reports the resulting ones. One that cannot be applied ends the
// connection, because the client relies on it.
func (c *conn) applyStartupSettings(parameters map[string]string) error {
	list, err := appendOptions(make([]startupSetting, 0, 16), parameters["options"])
	if err != nil {
		return err
	}
	options := len(list)
	for name, text := range parameters { // as in PostgreSQL, a parameter overrides an option
		if !slices.Contains([]string{"user", "database", "replication", "options"}, name) {
			list = append(list, startupSetting{name, text})
		}
	}
	slices.SortFunc(list[options:], func(a, b startupSetting) int { return strings.Compare(a.name, b.name) })
	for _, s := range list {
		err := c.session.SetInitial(s.name, s.text)
		if known, ok := errors.AsType[*sqlstate.Error](err); ok {
			return connectionEnd{known}
		} else if err != nil {
			return err
		}
	}
	c.reportSettings(true)
	return c.out.err
}

// optionWord matches a word of the parameter "options", and escapedCharacter a character after a backslash in it.
var (
	optionWord       = regexp.MustCompile(`(?s)(?:\\.|[^\s\\])+`)
	escapedCharacter = regexp.MustCompile(`(?s)\\(.)`)
)

// appendOptions parses the parameter "options", such as "-c name=value --name=value". It refuses the other switches of PostgreSQL's server.
func appendOptions(list []startupSetting, text string) ([]startupSetting, error) {
	words := optionWord.FindAllString(text, -1)
	for i := 0; i < len(words); i++ {
		word := words[i]
		if word == "-c" && i+1 < len(words) {
			i++
			word += words[i]
		}
		name, value, hasValue := strings.Cut(escapedCharacter.ReplaceAllString(word, "$1"), "=")
		if isSetting := strings.HasPrefix(name, "-c") || strings.HasPrefix(name, "--"); !isSetting || !hasValue {
			return nil, connectionEnd{sqlstate.New(sqlstate.SyntaxError, "invalid command-line argument for server process: %s", words[i]).
				With("", `Write each option as -c name=value, with a backslash before a space in the value.`)}
		}
		list = append(list, startupSetting{strings.ReplaceAll(name[2:], "-", "_"), value})
	}
	return list, nil
}

// reportSettings reports all settings to the client, or only those that have changed. It also updates the text style and
// the timeouts of the connection.
func (c *conn) reportSettings(all bool) {
	if !c.session.HasChangedSettings() && !all {
		return
	}
	for i, name := range reportedNames {
		if text := c.session.Setting(name); all || text != c.reportedSettings[i] {
			c.reportedSettings[i] = text
			c.out.send(&pgproto3.ParameterStatus{Name: name, Value: text})
		}
	}
	c.style = settings.Output{Locale: c.session.Locale(), Digits: settings.FloatDigits(c.session.Setting("extra_float_digits"))}
	c.idleTimeout, c.idleInTxnTimeout = c.session.Duration("idle_session_timeout"), c.session.Duration("idle_in_transaction_session_timeout")
	if most := c.s.o.IdleTimeout; most > 0 && (c.idleTimeout == 0 || c.idleTimeout > most) {
		c.idleTimeout = most
	}
}
