package migration

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
)

// A proxyAddress is what a command gets for its placeholders. No part needs quotes, in a shell or in a URL.
type proxyAddress struct{ port, user, password, database string }

const (
	proxyHost = "127.0.0.1"
	// nowhere is neither the directory of a socket, nor a file, nor the name of a host.
	nowhere = "/withheld-by-phantom"
	// decoyPrefix and the name of a variable are the database in the address that replaces its value.
	decoyPrefix = "withheld_"
	// A server refuses a login with guard as a setting, or as the value of geqo. PhantomDB up to 0.6.0 only warns, so the session is also
	// read-only. The proxy drops all three.
	guard       = "phantom_allows_only_the_copy"
	guardOption = "-c " + guard + "=on -c default_transaction_read_only=on"
)

// placeholder also matches ${host}, which is the shell's and stays.
var placeholder = regexp.MustCompile(`\{url\}\?|\$?\{\w+\}`)

func (a proxyAddress) expand(template string) string {
	location := proxyHost + ":" + a.port + "/" + a.database
	whole := "postgresql://" + a.user + ":" + a.password + "@" + location + "?"
	values := map[string]string{
		"{url}": whole + "sslmode=disable", "{url}?": whole, "{jdbc}": "jdbc:postgresql://" + location,
		"{host}": proxyHost, "{port}": a.port, "{user}": a.user, "{password}": a.password, "{database}": a.database,
	}
	return placeholder.ReplaceAllStringFunc(template, func(name string) string {
		if value, ok := values[name]; ok {
			return value
		}
		return name
	})
}

var (
	// These match an address of any PostgreSQL: a server has aliases and poolers that we cannot know.
	postgresURL      = regexp.MustCompile(`(?i)\b((?:postgres|postgis|pg|psql|ecto|cockroach)[\w+]*://)(?:[^\s"@/]*@)?[^\s"']*`)
	postgresKeywords = regexp.MustCompile(`(?i)\b(dbname|hostaddr)\s*=|^service=\S+$`)

	// These match the names of variables. Those of libpqOnly would override the proxy's address, or ask it for TLS. They have no neutral
	// value, and older versions of lib/pq panic if some are set at all.
	libpqOnly    = regexp.MustCompile(`(?i)^PG(SERVICE|SYSCONFDIR|HOSTADDR|SSL|REQUIRE|GSS|CHANNELBINDING)`)
	ofSystem     = regexp.MustCompile(`(?i)^(\w*PATH|HOME|PWD|TMPDIR|HOSTNAME|NO_PROXY)$`)
	ofOthers     = regexp.MustCompile(`(?i)REDIS|CACHE|MAIL|SMTP|RABBIT|AMQP|BROKER|KAFKA|SEARCH|ELASTIC|MONGO|MYSQL|DYNAMO|STATSD|ALLOWED`)
	ofDatabase   = regexp.MustCompile(`(?i)(^|_)(DB|DATABASE|DATASOURCE|PG|POSTGRES|SQL|RDS)`)
	hostName     = regexp.MustCompile(`(?i)(HOST(NAME)?S?|SERVER|ADDR(ESS)?|ENDPOINT|SOCKET)(_?\d+)?$`)
	passwordName = regexp.MustCompile(`(?i)(PASS(WORD|WD)?|PWD?|SECRET)(_FILE)?$`)

	percentEscape = regexp.MustCompile(`%[0-9a-fA-F]{2}`)
)

var loopbackHosts = []string{"localhost", "127.0.0.1", "::1"}

// secrets recognize the hosts and the passwords of some servers. An ordinary word, such as localhost or postgres, counts only where the
// text around it or the name of its variable makes it a host or a password.
type secrets struct {
	hosts, passwords                  []string
	addressPatterns, passwordPatterns []*regexp.Regexp
}

func secretsOf(servers []*pgconn.Config) (s secrets) {
	for _, server := range servers {
		hosts, isLocal := []string{strings.ToLower(server.Host)}, sqladdress.IsLocal(server)
		if isLocal {
			hosts = append(hosts, loopbackHosts...)
		}
		for _, host := range hosts {
			before := `(\s-h|\b(host|server))["']?[\s=:]*["']?`
			if !isLocal && strings.ContainsAny(host, ".:") {
				before = `(^|[^\w.-])`
			}
			// With another port it is another service.
			pattern := fmt.Sprintf(`(?i)(^|[^\w.-])%[1]s\]?[:,]%[2]d\b|%[3]s%[1]s($|[^\w.:-])`, regexp.QuoteMeta(host), server.Port, before)
			s.addressPatterns = append(s.addressPatterns, regexp.MustCompile(strings.ToValidUTF8(pattern, ".")))
		}
		s.hosts = append(s.hosts, hosts...)
		password := server.Password
		if password == "" {
			continue
		}
		quoted, _ := json.Marshal(password) // a string cannot fail
		pattern := regexp.QuoteMeta(password) + "|" + regexp.QuoteMeta(url.QueryEscape(password)) + "|" + regexp.QuoteMeta(string(quoted[1:len(quoted)-1]))
		if len(password) < 8 || slices.Contains([]string{server.User, server.Database, "postgres", "postgresql", "password"}, password) {
			pattern = fmt.Sprintf(`%s:(%[2]s)@|(?i:password|pwd)["']?\s*[=:]\s*["']?(%[2]s)($|\W)`, regexp.QuoteMeta(server.User), pattern)
		}
		s.passwords = append(s.passwords, password)
		s.passwordPatterns = append(s.passwordPatterns, regexp.MustCompile(strings.ToValidUTF8(pattern, ".")))
	}
	return s
}

// matchesDecoded reports whether a pattern matches a text as it is, without its percent escapes, or decoded from base64.
func matchesDecoded(patterns []*regexp.Regexp, text string) bool {
	unescaped := percentEscape.ReplaceAllStringFunc(text, func(escape string) string {
		character, _ := url.PathUnescape(escape) // the pattern has checked it
		return character
	})
	decoded, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "=\n")) // most texts are no base64
	return slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool {
		return p.MatchString(text) || p.MatchString(unescaped) || p.Match(decoded)
	})
}

// areIn reports whether a command line or a template has a secret, or a URL that cannot be the proxy's.
func (s secrets) areIn(text string) bool {
	hasFixedURL := slices.ContainsFunc(postgresURL.FindAllString(text, -1), func(u string) bool { return !strings.ContainsAny(u, "{$") })
	return hasFixedURL || matchesDecoded(s.addressPatterns, text) || matchesDecoded(s.passwordPatterns, text)
}

// hidePasswords returns a line of output without the URLs and the passwords that a tool may have read from its files.
func (s secrets) hidePasswords(line string) string {
	line = postgresURL.ReplaceAllString(line, "$1?")
	for _, p := range s.passwordPatterns {
		line = p.ReplaceAllString(line, "?")
	}
	return line
}

// withhold returns the value that a command gets for an inherited variable. It is replaced and not removed, or else dotenv and the
// defaults of a tool would bring the real one back.
func (s secrets) withhold(name, value string, proxy proxyAddress) string {
	decoy := proxyAddress{proxy.port, "withheld", "withheld", decoyPrefix + name}
	rest := postgresURL.ReplaceAllString(value, "")
	isNamed := func(kind *regexp.Regexp, isKnown bool) bool {
		return value != "" && kind.MatchString(name) && !ofOthers.MatchString(name) && (isKnown || ofDatabase.MatchString(name))
	}
	switch {
	case ofSystem.MatchString(name) && rest == value:
		return value
	case postgresKeywords.MatchString(rest):
		return decoy.expand("host={host} port={port} user={user} password={password} dbname={database} sslmode=disable")
	case matchesDecoded(s.addressPatterns, rest) || matchesDecoded(s.passwordPatterns, rest):
		return nowhere
	case rest != value:
		return postgresURL.ReplaceAllString(value, decoy.expand("${1}{host}:{port}/{database}?sslmode=disable"))
	case isNamed(hostName, slices.Contains(s.hosts, strings.ToLower(value))) || isNamed(passwordName, slices.Contains(s.passwords, value)):
		return nowhere
	}
	return value
}

// environment returns that of a command. A variable of the files .env* is set only to withhold it: their loaders keep what is set.
func (s secrets) environment(inherited, inFiles []string, templates map[string]string, proxy proxyAddress) (env []string) {
	// Most tools would look for this one in a .env file.
	values := map[string]string{"DATABASE_URL": s.withhold("DATABASE_URL", "postgresql://", proxy)}
	for _, variable := range inherited {
		name, value, _ := strings.Cut(variable, "=")
		if name != "" && !libpqOnly.MatchString(name) && (value != "" || values[name] == "") {
			values[name] = s.withhold(name, value, proxy)
		}
	}
	for _, variable := range inFiles {
		name, value, _ := strings.Cut(variable, "=")
		if slices.Contains(loopbackHosts, strings.ToLower(value)) && !ofDatabase.MatchString(name) { // such as the HOST of a web server
			continue
		}
		if replaced := s.withhold(name, value, proxy); replaced != value && values[name] == "" && !libpqOnly.MatchString(name) {
			values[name] = replaced
		}
	}
	values["PGHOST"], values["PGPASSFILE"] = nowhere, nowhere
	for name, template := range templates {
		values[name] = proxy.expand(template)
	}
	// These stop an address from a file if the command is not confined. A tool's own options override PGOPTIONS, but libpq still sends PGGEQO.
	values["PGOPTIONS"] = strings.TrimSpace(values["PGOPTIONS"] + " " + guardOption)
	values["PGGEQO"] = guard
	for name, value := range values {
		env = append(env, name+"="+value)
	}
	return env
}

// withheldHint returns a sentence for the error of a command that may have failed for a replaced variable.
func withheldHint(env []string) string {
	var names []string
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		if (value == nowhere && name != "PGHOST" && name != "PGPASSFILE") || strings.Contains(value, decoyPrefix+name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return ". The values of these variables were withheld: " + strings.Join(names, ", ") + ". --migrate-env NAME=VALUE sets one"
}
