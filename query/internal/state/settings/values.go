package settings

import (
	"cmp"
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/txn"
)

// Values are the settings of a session, by name. The map is immutable: the method with returns a changed copy.
type Values map[string]string

// JoinOptions returns the optimizer's options from join_strategy and join_filter.
func (s Values) JoinOptions() (j plan.JoinOptions) {
	j.Strategy, _ = plan.ParseStrategy(s["join_strategy"])
	j.Unsifted = s["join_filter"] == "off"
	return j
}

// ApplyStaleness applies read_staleness to a read-only transaction: it reads that far in the past, from the
// nearest replicas.
func (s Values) ApplyStaleness(o *txn.TxOptions) {
	if s.ReadsFollowers() {
		o.Followers = true
		o.Staleness, _ = ParseDuration(s["read_staleness"])
	}
}

// ReadsFollowers reports whether read_staleness is set.
func (s Values) ReadsFollowers() bool {
	text := s["read_staleness"]
	return text != "" && text != "0"
}

// with returns a copy in which a setting has a new value, or none if set is false.
func (s Values) with(name, text string, set bool) Values {
	next := maps.Clone(s)
	if next == nil {
		next = Values{}
	}
	if delete(next, name); set {
		next[name] = text
	}
	return next
}

// Is reports whether both are the same map, which implies equal settings.
func (s Values) Is(other Values) bool {
	return reflect.ValueOf(s).UnsafePointer() == reflect.ValueOf(other).UnsafePointer()
}

// HasOtherThan reports whether s has a value, of a setting that is not custom, which other lacks.
func (s Values) HasOtherThan(other Values) bool {
	for name, text := range s {
		if !strings.Contains(name, ".") {
			if was, set := other[name]; !set || was != text {
				return true
			}
		}
	}
	return false
}

// withRoleOf returns a copy that has the role and the session authorization of other.
func (s Values) withRoleOf(other Values) Values {
	for _, name := range []string{Role, SessionAuthorization} {
		if text, set := other[name]; set {
			s = s.with(name, text, true)
		}
	}
	return s
}

// Get returns the value of a setting, or its default. name is in lower case.
func (s Values) Get(name string) string {
	if text, set := s[name]; set {
		return text
	}
	return byName[name].initial
}

// Lookup returns a setting's name as SHOW prints it, and its value or default. name is in lower case.
func (s Values) Lookup(name string) (shown, text string, err error) {
	k, known := byName[name]
	text, set := s[name]
	switch {
	case !known && !set:
		return "", "", errUnrecognizedSetting(name)
	case !set:
		text = k.initial
	}
	return cmp.Or(k.name, name), text, nil
}

// LockTimeout returns lock_timeout. 0 means no limit.
func (s Values) LockTimeout() time.Duration { return s.duration("lock_timeout") }

// StatementTimeout returns statement_timeout. 0 means no limit.
func (s Values) StatementTimeout() time.Duration { return s.duration("statement_timeout") }

// AdmissionTimeout returns admission_timeout. 0 means no limit.
func (s Values) AdmissionTimeout() time.Duration {
	d, _ := ParseDuration(s.Get("admission_timeout"))
	return d
}

// MinLoggedDuration returns log_min_duration_statement.
func (s Values) MinLoggedDuration() (_ time.Duration, isOn bool) {
	if text := s["log_min_duration_statement"]; text != "" {
		return ParseDuration(text)
	}
	return 0, false
}

// LockWaitLogInterval returns deadlock_timeout if log_lock_waits is on.
func (s Values) LockWaitLogInterval() (_ time.Duration, isOn bool) {
	if s["log_lock_waits"] != "on" {
		return 0, false
	}
	return ParseDuration(s.Get("deadlock_timeout"))
}

// duration returns a setting that is a duration, 0 if it is not set.
func (s Values) duration(name string) time.Duration {
	text := s[name]
	if text == "" { // the usual case, in each statement
		return 0
	}
	d, _ := ParseDuration(text)
	return d
}

// AppendPlanKey appends the settings that affect planning to a key, except those that have their defaults.
func (s Values) AppendPlanKey(key []byte) []byte {
	if j := s.JoinOptions(); j != (plan.JoinOptions{}) {
		key = append(key, 0xfe, byte(j.Strategy), map[bool]byte{true: 1}[j.Unsifted])
	}
	if style := s.TextStyle(); style != (TextStyle{}) {
		key = append(append(append(key, 0xfc, byte(style.digits), byte(style.order), byte(style.dates)), style.intervals...), 0)
		key = append(append(key, style.zone...), 0)
	}
	if path, set := s[SearchPath]; set { // otherwise the plans of many paths would displace each other
		key = append(append(append(key, 0xfb), path...), 0)
	}
	return key
}

// The settings by which a session acts as another role: SET ROLE and SET SESSION AUTHORIZATION change them.
const (
	Role                 = "role"
	SessionAuthorization = "session_authorization"
	NoRole               = "none"
)

// IsRoleSetting reports whether a setting makes the session act as another role.
func IsRoleSetting(name string) bool { return name == Role || name == SessionAuthorization }

// SearchPath is the setting with the schema search order. SessionUser is its placeholder for the schema that is named like the user.
const (
	SearchPath  = "search_path"
	SessionUser = "$user"
)
