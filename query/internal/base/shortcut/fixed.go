//go:build !(race || seeded || shortcuts)

package shortcut

type id string

func (id) On() bool                 { return true }
func (id) Count(taken bool) bool    { return taken }
func (id) Take(applies bool) bool   { return applies }
func (id) Limit(usual int) int      { return usual }
func (id) LimitBytes(usual int) int { return usual }
func (id) IsEager() bool            { return false }
