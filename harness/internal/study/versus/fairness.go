package versus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
)

// An Assumption is a guarantee that the user states for a server that does not report it (--assume).
type Assumption struct{ server, setting, value string }

var assumptionForm = regexp.MustCompile(`^(\S+)\s+(\w+)=(\S.*)$`)

// ParseAssumption reads "crdb copies=3".
func ParseAssumption(text string) (Assumption, error) {
	m := assumptionForm.FindStringSubmatch(text)
	if m == nil || m[2] != "copies" && !slices.Contains(dbserver.Guarantees, m[2]) {
		return Assumption{}, fmt.Errorf("expected a server and its copies, %s, such as 'crdb copies=3'", strings.Join(dbserver.Guarantees, ", "))
	}
	if n, _ := strconv.Atoi(m[3]); m[2] == "copies" && n < 1 {
		return Assumption{}, errors.New("expected 1 or more copies")
	}
	return Assumption{m[1], m[2], m[3]}, nil
}

// assume sets a guarantee that the server does not report. It returns an error if the server reports another value.
func (x *side) assume(a Assumption) error {
	known := x.server.Settings[a.setting]
	if a.setting == "copies" && x.server.Copies > 0 {
		known = strconv.Itoa(x.server.Copies)
	}
	switch {
	case known == a.value:
		return nil
	case known != "":
		return fmt.Errorf("--assume %s=%s: the server reports %s", a.setting, a.value, known)
	case a.setting == "copies":
		x.server.Copies, _ = strconv.Atoi(a.value)
	default:
		x.server.Settings[a.setting] = a.value
	}
	x.assumed = append(x.assumed, a.setting)
	return nil
}

// guaranteeDifference describes the first guarantee that differs between two servers or is not known, with b's value
// first. It returns "" if all are known and equal.
func guaranteeDifference(a, b dbserver.Info) string {
	if a.Copies == 0 || b.Copies == 0 {
		return "how many copies a commit waits for is not known"
	}
	if a.Copies != b.Copies {
		return fmt.Sprintf("a commit waits for %d and %d copies", b.Copies, a.Copies)
	}
	for _, name := range dbserver.Guarantees {
		switch was, is := a.Settings[name], b.Settings[name]; {
		case was != is:
			return fmt.Sprintf("%s is %q and %q", name, is, was)
		case is == "":
			return name + " is not known"
		}
	}
	return ""
}

// requireSettings makes the connections to a node have some settings. It sends only those that differ from the server's, because a
// pooler refuses startup parameters that it does not know.
func requireSettings(ctx context.Context, node *pgconn.Config, settings map[string]string) error {
	conn, err := sqladdress.Connect(ctx, node)
	if err != nil { // another node may answer, and this one later
		maps.Copy(node.RuntimeParams, settings)
		return nil
	}
	var changes []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if dbserver.QueryValue(ctx, conn, "show "+name) != settings[name] {
			node.RuntimeParams[name] = settings[name]
			changes = append(changes, fmt.Sprintf("ALTER ROLE %s SET %s = '%s'", node.User, name, settings[name]))
		}
	}
	if _ = conn.Close(ctx); changes == nil {
		return nil
	}
	if conn, err = sqladdress.Connect(ctx, node); err == nil {
		return conn.Close(ctx)
	}
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == "08P01" {
		return fmt.Errorf("%w; behind a pooler, set it on the server, and restart the pooler: %s", err, strings.Join(changes, "; "))
	}
	return err
}
