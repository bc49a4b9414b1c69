package pgwire

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// reportedNames are the settings that the server reports to clients with ParameterStatus, initially and after each
// change.
var reportedNames = [...]string{
	"application_name", "client_encoding", "DateStyle", "default_transaction_read_only", "integer_datetimes", "IntervalStyle", "server_encoding",
	"server_version", "standard_conforming_strings", "TimeZone",
}

// applyStartupSettings applies the settings of the startup message, and reports the resulting ones. An invalid one causes
// only a warning, because drivers always send some that this server does not support. One that the role may not set ends the connection.
func (c *conn) applyStartupSettings(parameters map[string]string) error {
	var options map[string]string
	if text := parameters["options"]; text != "" {
		options = parseOptions(text)
	}
	for _, all := range [...]map[string]string{options, parameters} { // as in PostgreSQL, a parameter overrides an option
		for name, text := range all {
			if slices.Contains([]string{"user", "database", "replication", "options"}, name) {
				continue
			}
			known, failed := errors.AsType[*sqlstate.Error](c.session.SetInitial(name, text))
			switch {
			case failed && known.Code == sqlstate.InsufficientPrivilege:
				return connectionEnd{known}
			case failed:
				c.sendNotice(known)
			}
		}
	}
	c.reportSettings(true)
	return c.out.err
}

// parseOptions parses the parameter "options", such as "-c name=value --name=value".
func parseOptions(text string) map[string]string {
	all := map[string]string{}
	words := strings.Fields(strings.NewReplacer(`\ `, "\x00", `\\`, `\`).Replace(text))
	for i := 0; i < len(words); i++ {
		word := words[i]
		switch {
		case word == "-c" && i+1 < len(words):
			i++
			word = words[i]
		case strings.HasPrefix(word, "--"):
			word = word[2:]
		case strings.HasPrefix(word, "-c"):
			word = word[2:]
		}
		if name, value, found := strings.Cut(word, "="); found {
			all[strings.ReplaceAll(name, "-", "_")] = strings.ReplaceAll(value, "\x00", " ")
		}
	}
	return all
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
	c.style = textStyle{Locale: c.session.Locale()}
	if extra, err := strconv.Atoi(c.session.Setting("extra_float_digits")); err == nil && extra <= 0 {
		c.style.digits = max(15+extra, 1)
	}
	c.idleTimeout, c.idleInTxnTimeout = c.session.Duration("idle_session_timeout"), c.session.Duration("idle_in_transaction_session_timeout")
	if most := c.s.o.IdleTimeout; most > 0 && (c.idleTimeout == 0 || c.idleTimeout > most) {
		c.idleTimeout = most
	}
}
