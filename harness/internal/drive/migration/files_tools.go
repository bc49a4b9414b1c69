package migration

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
)

// A scope is what a tool runs as one transaction.
type scope int

const (
	perStatement scope = iota
	perQuery           // it sends a section as one query, whose statements the server runs in an implicit transaction
	perSection         // a file, unless that has several markers for the way up
	perRun             // all pending files
)

// An order is that in which a tool runs its files.
type order int

const (
	asGiven order = iota
	byNumber
	byName
	byVersion // across directories, and then the repeatable files by name
	byPlan
)

// A tool has the default conventions of a migration tool. docs/reference/tools/migration-files.md shows them.
type tool struct {
	name string

	// A file is the tool's if its text has the marker, if its path matches, or if the project is found.
	marker, path pattern
	project      sidecar
	// isMarkerOptional says that the numbered files beside one with the marker are the tool's too.
	isMarkerOptional bool

	// up and down begin the sections of a file. separator ends a statement as a semicolon does.
	up, down, separator pattern
	// skipped matches the paths that do not run on the way up, and repeatable those that run again after each change.
	skipped, repeatable pattern

	order order
	plan  string // the file that lists the migrations, in their directory or above
	ranks func(plan string) map[string]int

	// The scope is that of optedOut for a section that matches optOut, or in a file whose text or settings match fileOptOut.
	scope, optedOut    scope
	optOut, fileOptOut pattern
	settings           sidecar
	// detects matches the normalized statements for which the tool itself opts out. With refusesMixed, all others must match too.
	detects      pattern
	refusesMixed bool
	// sendsAlone matches the normalized statements that divide a query: those before and after each are queries of their own.
	sendsAlone pattern
	// reopens says that a transaction follows a COMMIT in the file, as with JDBC.
	reopens bool

	// configured matches what only the tool can resolve, such as a placeholder.
	configured pattern
}

// psql runs the files of no other tool.
var psql = &tool{name: "psql", skipped: `[/.]down\.sql$`}

// tools is searched in order: distinct markers first, then paths, then weaker signs.
var tools = []*tool{
	{
		name: "goose", marker: `(?i)^--\s*\+goose\s+(up|down)\b`, up: `(?i)^--\s*\+goose\s+up\b`, down: `(?i)^--\s*\+goose\s+down\b`,
		separator: `(?i)^-- *\+goose +StatementEnd`, order: byNumber, scope: perSection, fileOptOut: `(?i)^--\s*\+goose\s+no\s+transaction`,
		configured: `(?i)^--\s*\+goose\s+envsub\w*\s+on`,
	},
	{
		name: "dbmate", marker: `(?i)^--\s*migrate:(up|down)\b`, up: `(?i)^--\s*migrate:up\b`, down: `(?i)^--\s*migrate:down\b`,
		order: byName, scope: perSection, optOut: `\A.*\btransaction:false`, optedOut: perQuery,
	},
	{
		name: "sql-migrate", marker: `(?i)^--\s*\+migrate\s+(up|down)\b`, up: `(?i)^--\s*\+migrate\s+up\b`, down: `(?i)^--\s*\+migrate\s+down\b`,
		separator: `^-- \+migrate StatementEnd`, order: byNumber, scope: perSection, optOut: `\A.*\bnotransaction`,
	},
	{
		name: "Liquibase", marker: `(?i)\A\s*--\s*liquibase\s+formatted`, up: `(?i)^[ \t]*--\s*changeset\s`,
		order: byName, scope: perSection, reopens: true, optOut: `(?i)\A.*\brunInTransaction:"?false`,
		configured: `(?i)\$\{[\w.-]+\}|^[ \t]*--\s*(precondition[s-]|ignoreLines:|include(All)? +(file|path):|` +
			`changeset +\S+.* ((context|contextFilter|labels|ignore|runWith):|dbms:[^p]|failOnError:false|endDelimiter:[^;]))`,
	},
	{
		name: "tern", marker: `^---- (create above / drop below|tern: disable-tx) ----`, project: sidecar{path: "tern.conf"}, isMarkerOptional: true,
		down: `^---- create above / drop below ----`, order: byNumber, scope: perSection, optOut: `^---- tern: disable-tx ----`, configured: `\{\{`,
	},
	{name: "Sqitch", order: byPlan, plan: "sqitch.plan", ranks: sqitchRanks, skipped: `^(revert|verify)/`},
	{name: "Drizzle", order: byPlan, plan: "meta/_journal.json", ranks: drizzleRanks, separator: drizzleSeparator, scope: perRun},
	{
		name: "Drizzle", marker: drizzleSeparator, project: sidecar{path: "snapshot.json"}, isMarkerOptional: true, // without a journal
		separator: drizzleSeparator, order: byName, scope: perRun,
	},
	{
		name: "Supabase", path: `/supabase/migrations/\d+_[^/]*\.sql$`, project: sidecar{"../config.toml", "project_id"}, order: byName,
		scope: perQuery, fileOptOut: `\A-- pg-delta: transaction=false`,
		sendsAlone: `(?i)\A(vacuum|cluster|alter system|((create|drop) (unique )?index|reindex.*) concurrently)\b`,
	},
	flyway,
	{name: "golang-migrate", path: `\.(up|down)\.sql$`, order: byNumber, scope: perQuery},
	{
		name: "Diesel", path: `/\d[\d-]*_[^/]*/(up|down)\.sql$`, order: byName, scope: perSection,
		settings: sidecar{path: "metadata.toml"}, fileOptOut: `^\s*run_in_transaction\s*=\s*false`, optedOut: perQuery,
	},
	// Newer versions of Prisma split a file. One query holds its locks longer, so that counts unless only a split file can run.
	{name: "Prisma", path: `/\d+_[^/]*/migration\.sql$`, project: sidecar{path: "../migration_lock.toml"}, order: byName, scope: perQuery, detects: nonTransactional},
	{
		name: "Atlas", marker: `^-- atlas:`, project: sidecar{path: "atlas.sum"}, isMarkerOptional: true,
		order: byName, scope: perSection, fileOptOut: `^-- atlas:txmode none`, configured: `^-- atlas:(delimiter|checkpoint|txtar)`,
	},
	{
		name: "SQLx", marker: `\A-- no-transaction`, project: sidecar{"../Cargo.toml", "sqlx"}, isMarkerOptional: true,
		order: byNumber, scope: perSection, fileOptOut: `\A-- no-transaction`, optedOut: perQuery,
	},
	{
		name: "node-pg-migrate", marker: nodeUp, project: sidecar{"../package.json", "node-pg-migrate"}, isMarkerOptional: true,
		up: nodeUp, down: `(?i)^[ \t]*--[ \t-]*down\s+migration`, order: byNumber, scope: perRun,
	},
}

const (
	drizzleSeparator pattern = `--> statement-breakpoint`
	nodeUp           pattern = `(?i)^[ \t]*--[ \t-]*up\s+migration`

	// metadata matches the paths of notes, tests, and the tools' settings and records.
	metadata pattern = `(?i)\.(md|rst|adoc|conf|toml|ini|properties|sum|lock|plan|prisma|load)$|(_test\.go|snapshot\.json)$|` +
		`/(\.[\w-]+|readme(\.txt)?|license|codeowners|makefile|dockerfile|__init__\.py|_journal\.json|dbconfig\.yml|atlas\.hcl)$`
	// code matches the languages in which tools take migrations.
	code pattern = `(?i)\.(go|rb|py|[cm]?[jt]s|java|kts?|scala|groovy|clj|exs?|php|cs|rs|sh|xml|ya?ml|json|hcl)$`

	// unknownDownPath and unknownDownMarker match what the tools outside the table, and people, use for the way down.
	unknownDownPath   pattern = `(?i)[/.](down|undo|rollbacks?|revert)[/.][^/]*$|[_-](undo|rollback|revert)\.sql$`
	unknownDownMarker pattern = `(?i)^[ \t]*(--|/\*)[^\w\n]*([+@]\w+ +|\w+: *|migrat\w+ +)?(downs?|downgrade|undo|rollback|revert)` +
		`( +(migration|script|section|sql))?( *\(.*\))?[^\w\n;]*$`

	// nonTransactional matches the normalized statements that cannot run in a transaction.
	nonTransactional pattern = `(?i)\A(vacuum|discard all|alter system|reindex( verbose)? (schema|database|system)|(reindex|alter table.* detach).*[ (]concurrently|` +
		`(create|drop) (database|tablespace|subscription|(unique )?index concurrently))\b`
)

// sqitchRanks returns the position of each script in a plan. The earlier script of a reworked change has a later tag in its name.
func sqitchRanks(plan string) map[string]int {
	ranks, changes := map[string]int{}, map[string]int{}
	for i, line := range pattern(`^[ \t+]*([^\s%#-]\S*)`).compiled().FindAllStringSubmatch(plan, -1) {
		if name := line[1]; name[0] != '@' {
			ranks["deploy/"+name+".sql"], changes[name] = i, i
			continue
		}
		for change, rank := range changes {
			ranks["deploy/"+change+line[1]+".sql"] = rank
		}
	}
	return ranks
}

func drizzleRanks(journal string) map[string]int {
	ranks := map[string]int{}
	for i, tag := range pattern(`"tag"\s*:\s*"([^"]+)"`).compiled().FindAllStringSubmatch(journal, -1) {
		ranks[tag[1]+".sql"] = i
	}
	return ranks
}

// A sidecar is a file near a migration.
type sidecar struct {
	path     string // from the directory of the migration, with * for its name
	contains string
}

func (s sidecar) read(migration string) (text string, found bool) {
	if s.path == "" {
		return "", false
	}
	content, err := os.ReadFile(filepath.Join(filepath.Dir(migration), strings.Replace(s.path, "*", filepath.Base(migration), 1)))
	return string(content), err == nil && strings.Contains(string(content), s.contains)
}

// A pattern is a regular expression in which ^ and $ match at each line. The empty one matches nothing. Patterns are compiled on first
// use, so that the table does not delay the start of other commands.
type pattern string

var compiledPatterns sync.Map

func (p pattern) compiled() *regexp.Regexp {
	r, ok := compiledPatterns.Load(p)
	if !ok {
		r, _ = compiledPatterns.LoadOrStore(p, regexp.MustCompile("(?m)"+string(p)))
	}
	return r.(*regexp.Regexp)
}

func (p pattern) matches(text string) bool { return p != "" && p.compiled().MatchString(text) }

// spans returns the start and the end of each match.
func (p pattern) spans(text string) [][]int {
	if p == "" {
		return nil
	}
	return p.compiled().FindAllStringIndex(text, -1)
}
