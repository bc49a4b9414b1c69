package cli

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestColoursAreForTerminals(t *testing.T) {
	f, err := os.Create(t.TempDir() + "/out")
	require.NoError(t, err)
	defer f.Close()
	c := NewConsole(nil, f, f, func(string) string { return "" })
	require.False(t, c.colour)
	require.False(t, c.Live)
	require.Equal(t, "x", c.Paint(Red, "x"))

	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	require.NoError(t, err)
	defer null.Close()
	env := map[string]string{}
	c = NewConsole(nil, null, null, func(name string) string { return env[name] })
	require.False(t, c.Live, "a device is not always a terminal")
	require.Equal(t, 80, c.Width)

	c.allowEscapes(true, true)
	require.Equal(t, "\x1b[31mx\x1b[0m", c.Paint(Red, "x"))
	require.Equal(t, "x", c.Paint(Plain, "x"))
	env["NO_COLOR"] = "1"
	c.allowEscapes(true, true)
	require.False(t, c.colour)
	require.True(t, c.Live, "NO_COLOR is about colours")
	env = map[string]string{"TERM": "dumb"}
	c.allowEscapes(true, true)
	require.False(t, c.colour || c.Live)
}
