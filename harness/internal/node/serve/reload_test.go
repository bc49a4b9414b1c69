package serve

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A reload that adds or removes the passwords is refused before it changes anything: the server has no node to change.
func TestReloadChecksUsersFirst(t *testing.T) {
	for before, after := range map[string]string{"users": "", "": "users"} {
		n := &server{config: &config{users: before}}
		n.config.reread = func() (*config, error) { return &config{users: after}, nil }
		require.ErrorContains(t, n.reload(), "expected --users")
	}
}
