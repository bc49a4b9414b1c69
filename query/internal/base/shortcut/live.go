//go:build race || seeded || shortcuts

package shortcut

import "github.com/phantomdb/phantomdb/txn/shortcuts"

type id = shortcuts.ID
