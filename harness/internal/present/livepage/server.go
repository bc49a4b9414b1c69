package livepage

import (
	_ "embed" // the page
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/localhttp"
	"github.com/phantomdb/phantomdb/harness/internal/present/webpage"
)

var (
	//go:embed page/live.html
	pageText string
	//go:embed page/live.css
	pageStyle string
	//go:embed page/live.js
	pageScript string
	pageForm   = sync.OnceValue(func() *template.Template { return template.Must(template.New("live").Parse(pageText)) })
)

const (
	// maxTabs bounds the work that readers cause.
	maxTabs = 20
	// tabWriteTimeout is how long a tab may read nothing.
	tabWriteTimeout = 10 * time.Second
	// finishTimeout is how long Finish waits for tabs to receive the last update.
	finishTimeout = time.Second
)

// A server sends a page to browsers.
type server struct {
	http *localhttp.Server
	tabs atomic.Int64
}

// Serve shows the page at an address of this machine, until Finish, and returns its URL.
func (p *Page) Serve(address string) (url string, err error) {
	p.server = &server{}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", p.servePage)
	mux.HandleFunc("GET /events", p.serveEvents)
	var h http.Handler = mux
	if localhttp.IsLoopback(address) {
		h = localhttp.RequireLocalHost(mux, "")
	}
	if p.server.http, err = localhttp.Start(address, h); err != nil {
		return "", err
	}
	return "http://" + p.server.http.Address + "/", nil
}

// Finish shows the result of the run, replaces the tables unless there are none, updates open tabs, and stops the server.
func (p *Page) Finish(s Status, tables []Table) {
	now := p.now()
	p.change(func(a *About) {
		a.endMarks(now, func(Mark) bool { return true })
		a.Status, a.Over = s, true
		if len(tables) > 0 {
			a.Tables = tables
		}
	})
	if p.server != nil {
		p.server.http.Finish(finishTimeout)
	}
}

// Write writes the page as it is now, as one file.
func (p *Page) Write(w io.Writer) error { return p.write(w, false) }

// write writes the HTML of the page. If live is set, the page subscribes to updates.
func (p *Page) write(w io.Writer, live bool) error {
	u, _, _ := p.since(position{})
	err := pageForm().Execute(w, struct {
		Title                  string
		Live                   bool
		Data                   update
		ChartStyle, Style, Own template.CSS
		Charts, Script         template.JS
	}{u.About.Title, live, u, webpage.ChartStyle(), webpage.Style(), template.CSS(pageStyle), webpage.Charts(), template.JS(pageScript)})
	if err != nil {
		return fmt.Errorf("livepage: %w", err)
	}
	return nil
}

func (p *Page) servePage(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(tabWriteTimeout))
	_ = p.write(w, true) // an error means that the reader has gone
}

// serveEvents sends the page as server-sent events: its full state first, and then the changes since the previous event.
func (p *Page) serveEvents(w http.ResponseWriter, r *http.Request) {
	defer p.server.tabs.Add(-1)
	if p.server.tabs.Add(1) > maxTabs {
		http.Error(w, fmt.Sprintf("%d tabs show this run: expected no more", maxTabs), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	control := http.NewResponseController(w)
	var at position
	for {
		u, next, changed := p.since(at)
		text, err := json.Marshal(u) // without line ends, which would end the event's data
		if err != nil {
			return
		}
		_ = control.SetWriteDeadline(time.Now().Add(tabWriteTimeout))
		if _, err := fmt.Fprintf(w, "data: %s\n\n", text); err != nil || control.Flush() != nil {
			return
		}
		if u.About != nil && u.About.Over {
			return
		}
		at = next
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
	}
}
