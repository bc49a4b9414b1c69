package pagetest

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Browser returns the Chromium to test with: the program in PHANTOM_CHROMIUM, which must exist, or one in PATH.
// Without either it skips the test.
func Browser(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("PHANTOM_CHROMIUM"); path != "" {
		path, err := exec.LookPath(path)
		require.NoError(t, err, "PHANTOM_CHROMIUM names no program")
		return path
	}
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skip("no Chromium in PATH, and PHANTOM_CHROMIUM is not set: the page was not checked")
	return ""
}

var console = regexp.MustCompile(`CONSOLE.*`)

// Open opens a page in frames of the given widths, with a script that posts one message to the frame's parent, and returns these
// messages. Any output on the console fails the test.
func Open(t *testing.T, chromium, page, script string, dark bool, widths ...int) []string {
	t.Helper()
	dir := t.TempDir()
	// A policy of hashes stays in force, so that the page's own scripts are tested under it.
	hash := sha256.Sum256([]byte(script))
	page = strings.Replace(page, "script-src &#39;sha256-", "script-src 'sha256-"+base64.StdEncoding.EncodeToString(hash[:])+"' 'sha256-", 1)
	page = strings.Replace(page, "</body>", "<script>"+script+"</script></body>", 1)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "page.html"), []byte(page), 0o600))
	var outer strings.Builder
	outer.WriteString(`<!DOCTYPE html><body><script>addEventListener("message", (e) => {
		const frame = [...document.querySelectorAll("iframe")].findIndex((f) => f.contentWindow === e.source);
		document.body.append(Object.assign(document.createElement("pre"), { id: "seen" + frame, textContent: e.data }));
	})</script>`)
	for _, w := range widths {
		fmt.Fprintf(&outer, `<iframe src="page.html" width="%d" height="900" style="border:0"></iframe>`, w)
	}
	path := filepath.Join(dir, "outer.html")
	require.NoError(t, os.WriteFile(path, []byte(outer.String()), 0o600))

	scheme := "1"
	if dark {
		scheme = "0"
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	// The sandbox needs privileges that containers lack, and the page is trusted.
	cmd := exec.CommandContext(ctx, chromium, "--headless", "--no-sandbox", "--disable-gpu", "--hide-scrollbars", "--no-first-run", "--no-default-browser-check", "--window-size=1600,1000",
		"--user-data-dir="+filepath.Join(dir, "profile"), "--blink-settings=preferredColorScheme="+scheme,
		"--enable-logging=stderr", "--virtual-time-budget=20000", "--dump-dom", "file:///"+strings.TrimPrefix(filepath.ToSlash(path), "/"))
	cmd.WaitDelay = 10 * time.Second
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	require.NoError(t, err, errs.String())
	require.Empty(t, console.FindAllString(errs.String(), -1), "the page complains")

	messages := make([]string, len(widths))
	for i := range widths {
		m := regexp.MustCompile(fmt.Sprintf(`(?s)<pre id="seen%d">(.*?)</pre>`, i)).FindSubmatch(out)
		require.NotNil(t, m, "frame %d posted no message; the browser printed:\n%s", i, errs.String())
		messages[i] = html.UnescapeString(string(m[1]))
	}
	return messages
}
