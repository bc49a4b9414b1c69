package migration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// flyway is set apart from the other tools by its lock. By default it holds that in an open transaction on a second connection.
var flyway = &tool{
	name: "Flyway", path: `/([VUB]\d[\d._]*|R)__[^/]*$`, skipped: `/[UB][^/]*$`, repeatable: `/R[^/]*$`, order: byVersion,
	scope: perSection, reopens: true, refusesMixed: true,
	// Its parser knows neither REINDEX INDEX CONCURRENTLY nor DETACH PARTITION CONCURRENTLY.
	detects: `(?i)\A(vacuum|discard all|alter system|reindex( verbose)? (schema|database|system)|` +
		`(create|drop) (database|tablespace|subscription|(unique )?index concurrently))\b`,
	settings: sidecar{path: "*.conf"}, fileOptOut: `^\s*executeInTransaction\s*=\s*false`, configured: `\$\{[\w.:-]+\}|^shouldExecute`,
}

// FlywayLockSetting makes Flyway hold its lock without a transaction.
const FlywayLockSetting = "postgresql.transactional.lock=false"

const (
	// awaitsSnapshots matches the normalized statements that wait for all older transactions. DROP INDEX CONCURRENTLY waits only for
	// those that use its table.
	awaitsSnapshots pattern = `(?i)\A(create (unique )?index|reindex.*)[ (]concurrently\b`
	// flywayLockOff matches FlywayLockSetting outside a comment, as each of flywayProjectFiles spells it.
	flywayLockOff pattern = `(?i)^[ \t]*<?([\w'"][^#\n]*)?transactional[._-]?lock\W{1,6}false`
)

var flywayProjectFiles = []string{
	"flyway.conf", "flyway.toml", "conf/flyway.conf", "conf/flyway.toml",
	"application.properties", "application.yml", "application.yaml", "pom.xml", "build.gradle", "build.gradle.kts",
}

// hasFlywayLock reports whether the file is Flyway's, and neither the environment nor a project around it has FlywayLockSetting.
func (f *file) hasFlywayLock() bool {
	if f.tool != flyway {
		return false
	}
	if value := os.Getenv("FLYWAY_POSTGRESQL_TRANSACTIONAL_LOCK"); value != "" {
		return !strings.EqualFold(value, "false")
	}
	dirs := []string{"."}
	for dir := filepath.FromSlash(f.absolute); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		dirs = append(dirs, filepath.Dir(dir))
	}
	for _, dir := range dirs {
		for _, name := range flywayProjectFiles {
			if text, err := os.ReadFile(filepath.Join(dir, name)); err == nil && flywayLockOff.matches(string(text)) {
				return false
			}
		}
	}
	return true
}

// Apply runs the steps, and says what Flyway needs for one that fails in its transaction.
func (m *Files) Apply(ctx context.Context, copied *pgconn.Config, observe Observer) error {
	const activeTransaction = "25001"
	err := m.Steps.Apply(ctx, copied, observe)
	failure, isOfStep := errors.AsType[*StepError](err)
	if answer, ok := errors.AsType[*pgconn.PgError](err); ok && isOfStep && answer.Code == activeTransaction && flyway.path.matches("/"+filepath.Base(failure.Step.File)) {
		// The server's error comes last, since all that follows it is redacted.
		failure.Err = fmt.Errorf("it needs executeInTransaction=false in %s.conf, and Flyway needs %s for CONCURRENTLY: %w",
			filepath.Base(failure.Step.File), FlywayLockSetting, failure.Err)
	}
	return err
}
