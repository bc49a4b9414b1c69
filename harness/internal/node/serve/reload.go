package serve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"
)

// reloadOn reloads the configuration at each signal until ctx ends.
func (n *server) reloadOn(ctx context.Context, signals <-chan os.Signal) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
			if err := n.reload(); err != nil {
				n.logger.Error("reload failed; configuration unchanged", "err", err)
			}
		}
	}
}

// reload reads flags, variables and files again, and applies the settings that can change at run time: users,
// certificates, drain time and log level. It logs the changed settings that need a restart. It fails, and changes nothing, if
// --users was added or removed.
func (n *server) reload() error {
	s, err := n.config.reread()
	if err != nil {
		return err
	}
	if (s.users == "") != (n.config.users == "") { // the port for nodes and the pages depend on it too
		return errors.New("--users was added or removed, which needs a restart: expected --users as at the start")
	}
	if err := checkRenewal(n.certificates(), s.expiries, time.Now()); err != nil {
		return err
	}
	if err := n.node.ReloadCertificate(); err != nil {
		return err
	}
	o := s.sqlOptions()
	if err := n.sql.SetAccess(o.TLS, o.Password, o.Decoy); err != nil {
		return fmt.Errorf("--users: %w", err)
	}
	n.useExpiries(s.expiries)
	n.level.Set(s.level)
	n.drain.Store(int64(s.drain))
	n.logger.Info("configuration, users and certificates reloaded", "users", len(s.secrets))
	if names := n.config.flagsNeedingRestart(s); len(names) > 0 {
		n.logger.Warn("changed settings need a restart of the node", "settings", strings.Join(names, ", "))
	}
	return nil
}

// flagsNeedingRestart returns the flags that differ in other and only take effect at a restart.
func (s *config) flagsNeedingRestart(other *config) (names []string) {
	was, is := reflect.ValueOf(s.node), reflect.ValueOf(other.node)
	for field, name := range optionFlags {
		if !reflect.DeepEqual(was.FieldByName(field).Interface(), is.FieldByName(field).Interface()) {
			names = append(names, name)
		}
	}
	for name, same := range map[string]bool{
		"sql": s.sql == other.sql, "http": s.http == other.http, "http-open": s.httpOpen == other.httpOpen, "log-json": s.json == other.json,
		"connections": s.maxConnections == other.maxConnections, "message-size": s.maxMessageBytes == other.maxMessageBytes,
		"replicas": s.replicas == other.replicas, "http-names": s.namesAudience == other.namesAudience,
	} {
		if !same {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
