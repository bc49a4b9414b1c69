package migration

import (
	"encoding/base64"
	"runtime"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb/harness/internal/base/outbound"
)

var withheldServers = []*pgconn.Config{
	{Host: "localhost", Port: 5432, User: "postgres", Password: "postgres"},
	{Host: "db1.example.test", Port: 6432, User: "app", Password: `s3 "cr/et`},
}

func TestEnvironmentWithholdsTheSource(t *testing.T) {
	environment := func(inherited ...string) []string {
		return secretsOf(withheldServers).environment(inherited, nil, map[string]string{"TO": "{url}?a=${port}"}, proxyAddress{"7", "u", "p", "d"})
	}
	assert.ElementsMatch(t, []string{
		"TO=postgresql://u:p@127.0.0.1:7/d?a=${port}", "PGHOST=" + nowhere, "PGPASSFILE=" + nowhere, "PGGEQO=" + guard, "PGOPTIONS=-c a=b " + guardOption,
		"DATABASE_URL=postgresql://127.0.0.1:7/withheld_DATABASE_URL?sslmode=disable", "J=jdbc:postgresql://127.0.0.1:7/withheld_J?sslmode=disable",
		"DSN=host=127.0.0.1 port=7 user=withheld password=withheld dbname=withheld_DSN sslmode=disable",
	}, environment("TO=x", "PGSERVICE=live", "PGHOSTADDR=::1", "PGSSLMODE=require", "PGOPTIONS=-c a=b", "J=jdbc:postgresql://alias/shop", "DSN=dbname=shop", "DATABASE_URL="))
	for name, value := range map[string]string{
		"DB_HOST": "alias", "SHOP_HOST": "127.0.0.1", "PGPASSWORD": "postgres", "SHOP_PASS": "postgres", "DB_PASSWORD_FILE": "/run/word",
		"A": "DB1.example.test", "B": "[::1]:5432", "C": `s3 "cr/et`, "D": "s3%20%22cr%2fet", "E": `{"word": "s3 \"cr/et"}`,
		"F": "Server=localhost;Database=shop", "G": base64.StdEncoding.EncodeToString([]byte("app@db1.example.test:6432")), "H": `{"password": "postgres"}`,
	} {
		assert.Contains(t, environment(name+"="+value), name+"="+nowhere)
	}
	kept := []string{
		"PATH=/usr/lib/postgres/bin", "REDIS_URL=redis://localhost/0", "REDIS_HOST=localhost", "DB_USER=postgres", "DB_ENGINE=postgres",
		"QUEUE=amqp://db1.example.test:5672", "ALLOWED_HOSTS=localhost", "SITE=http://localhost:54321", "EMPTY=", "DB_SOCKET=",
	}
	assert.Subset(t, environment(kept...), kept)
}

func TestEnvironmentWithholdsDotenvFiles(t *testing.T) {
	const url = "postgres://app@alias/shop"
	tree{
		".env":                          "ABOVE=" + url,
		"app/.env":                      "\ufeffDIRECT=\"" + url + "\" # direct\r\n# OFF=" + url + "\nexport SHOP_DB_HOST = localhost # ours\r\nTO=" + url + "\nMODE=a\nSET=" + url,
		"app/.env.production":           "KEY='a\nb'\nSPACED: 'host=alias dbname=shop'\nEMPTY=" + url,
		"app/apps/api/prisma/.env":      "BELOW=" + url,
		"app/node_modules/library/.env": "LIBRARY=" + url,
	}.enter(t)
	t.Chdir("app")
	env := secretsOf(withheldServers).environment([]string{"SET=own", "EMPTY="}, dotenvVariables(), map[string]string{"TO": "{port}"}, proxyAddress{port: "7"})
	for _, name := range []string{"ABOVE", "DIRECT", "BELOW", "EMPTY"} {
		assert.Contains(t, env, name+"=postgres://127.0.0.1:7/withheld_"+name+"?sslmode=disable")
	}
	assert.Subset(t, env, []string{"SHOP_DB_HOST=" + nowhere, "TO=7", "SET=own"})
	assert.Regexp(t, "(?m)^SPACED=.*dbname=withheld_SPACED", strings.Join(env, "\n"))
	assert.NotRegexp(t, "(?m)^(OFF|MODE|KEY|LIBRARY)=", strings.Join(env, "\n"))
}

func TestDotenvFilesSetNoUnrelatedVariable(t *testing.T) {
	tree{
		".env":               "HOST=localhost\nBIND_ADDRESS=127.0.0.1\nDB_SOCKET=\nDB_PASSWORD=''\nDB_HOST=localhost\nSHOP_HOST=db1.example.test",
		".env.example":       "DB_REPLICA_HOST=replica",
		".env.dist":          "DIST=postgres://alias/shop",
		".env.sample.backup": "SAMPLE=postgres://alias/shop",
		"symfony/.env.dist":  "LOADED=postgres://alias/shop",
	}.enter(t)
	env := secretsOf(withheldServers).environment(nil, dotenvVariables(), map[string]string{"DATABASE_URL": "{url}"}, proxyAddress{port: "7"})
	assert.Contains(t, withheldHint(env), "withheld: DB_HOST, LOADED, SHOP_HOST. ")
}

func TestAllowedPortsAreNotTheSources(t *testing.T) {
	servers := []*pgconn.Config{{Host: "db1", Port: 5432, Fallbacks: []*pgconn.FallbackConfig{{Host: "db2", Port: 5433}}}}
	for allowed, want := range map[string]string{
		"5432": "your database", "05433": "your database", "/run/postgresql/.s.PGSQL.5432": "your database",
		"0": "expected a TCP port", "65536": "expected a TCP port", "db1:6379": "expected a TCP port", "redis://db1": "expected a TCP port",
	} {
		assert.ErrorContains(t, (&Command{Line: "m {url}", Withheld: servers, Allowed: []string{"6379", allowed}}).Check(), want, allowed)
	}
	if outbound.CheckConfine() != nil {
		assert.ErrorContains(t, (&Command{Line: "m {url}"}).Check(), "add --migrate-unconfined")
	}
}

func TestAllowedPortsAreNotThoseOfAnyDatabaseVariable(t *testing.T) {
	tree{".env": `POOLED=postgres://app:7001@alias:6001/shop
HOSTS=postgresql://a:6002,[::1]:6003/shop
JDBC=jdbc:postgresql://alias/shop?port=6004
DSN="host=alias port = 6005 dbname=shop"
DB_CONNECTION=Host=alias;Port=6006;Database=shop
DB_PORT=6007
DB_HOST=alias:6008
PLAIN=postgres://alias/shop
PORT=7002
REDIS_URL=redis://alias:7003
DB_CACHE_PORT=7004
DB_POOL=7005`}.enter(t)
	t.Setenv("INHERITED", "postgres://alias:6009")
	allow := func(text string) error {
		_, err := (&Command{Allowed: []string{text}}).rules()
		return err
	}
	for _, port := range strings.Fields("6001 6002 6003 6004 6005 6006 6007 6008 6009 5432 /tmp/.s.PGSQL.6001") {
		assert.ErrorContains(t, allow(port), "has that port", port)
	}
	for _, other := range strings.Fields("7001 7002 7003 7004 7005 /run/docker/redis.sock") {
		assert.NoError(t, allow(other))
	}
	for _, socket := range []string{"/absent/docker.sock", "/absent/podman/podman.sock", "./containerd.sock"} {
		assert.ErrorContains(t, allow(socket), "--migrate-unconfined")
		assert.NotContains(t, refusalsHint([]outbound.Destination{{Socket: socket}}), "--migrate-allow")
	}
}

func TestCommandNeedsTheCopysAddressAndNoOther(t *testing.T) {
	check := func(line string, variables ...string) error {
		return (&Command{Line: line, Variables: variables, Withheld: withheldServers, IsUnconfined: true}).Check()
	}
	for _, line := range []string{"goose postgres {url} up", "m {url}?a=b", "m {jdbc} {password}", "m pgx5://{user}:{password}@{host}:{port}/{database}"} {
		assert.NoError(t, check("m", "A="+line), line)
		assert.Equal(t, runtime.GOOS == "linux" || runtime.GOOS == "windows", check(line) == nil, line)
	}
	for _, line := range []string{"m", "m ${url}", "m {host} {password}", "m {database}"} {
		assert.ErrorContains(t, check(line, "RAILS_ENV=test"), "say where", line)
	}
	for _, text := range []string{"m postgres:///shop", "m -h localhost", "m 127.0.0.1:5432", "m db1.example.test", `m 's3 "cr/et'`} {
		assert.ErrorContains(t, check(text, "URL"), "real database", text)
		assert.ErrorContains(t, check("m {url}", "A="+text), "real database", text)
	}
	assert.ErrorContains(t, check("m", "postgres://localhost/shop"), "name of a variable")
}
