// Command miniflux builds the feed reader Miniflux, lets it migrate, and uses it through its API and its pages.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"programs/shop"
)

const version = "v2.3.6"

const feed = `<rss version="2.0"><channel><title>Harbour news</title><link>http://%[1]s/</link>
<item><title>Sailing ships</title><link>http://%[1]s/1</link><description>&lt;p&gt;Two ships sailed to the &lt;b&gt;islands&lt;/b&gt;.&lt;/p&gt;</description>
<category>sea</category><enclosure url="http://%[1]s/1.mp3" type="audio/mpeg" length="1"/></item>
<item><title>The island</title><link>http://%[1]s/2</link><description>A lighthouse was built.</description></item>
</channel></rss>`

// A reader is the client of a running Miniflux.
type reader struct {
	http.Client
	address string
}

func main() {
	port, err := strconv.Atoi(os.Getenv("PGPORT"))
	shop.Must("read PGPORT", err)
	r, feeds := &reader{address: fmt.Sprint("127.0.0.1:", port+10)}, fmt.Sprint("127.0.0.1:", port+11)
	listener, err := net.Listen("tcp", feeds)
	shop.Must("listen", err)
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, feed, feeds) }))
	shop.Must("miniflux", r.run("http://"+feeds+"/feed.xml"))
	fmt.Printf("%s: migrations, feeds, search, the pages\n", version[1:])
}

// run starts Miniflux, and stops it after its use.
func (r *reader) run(feedURL string) (err error) {
	folder, err := os.MkdirTemp("", "miniflux")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	install := exec.Command("go", "install", "miniflux.app/v2@"+version)
	install.Env, install.Stderr = append(os.Environ(), "GOBIN="+folder), os.Stderr
	if err := install.Run(); err != nil {
		return err
	}
	server := exec.Command(filepath.Join(folder, "miniflux.app"))
	server.Env = append(os.Environ(), "RUN_MIGRATIONS=1", "CREATE_ADMIN=1", "ADMIN_USERNAME=admin", "ADMIN_PASSWORD=secret", "LISTEN_ADDR="+r.address,
		"FETCHER_ALLOW_PRIVATE_NETWORKS=1")
	server.Stderr = os.Stderr
	if err := server.Start(); err != nil {
		return err
	}
	defer server.Process.Kill()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		if _, err = r.call("GET /healthcheck", ""); err == nil || time.Now().After(deadline) {
			break
		}
	}
	if err == nil {
		err = r.useAPI(feedURL)
	}
	if err == nil {
		err = r.usePages()
	}
	return err
}

// call sends a request such as "GET /v1/feeds", and returns the body of the answer.
func (r *reader) call(request, body string) (string, error) {
	method, path, _ := strings.Cut(request, " ")
	q, err := http.NewRequest(method, "http://"+r.address+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if strings.HasPrefix(path, "/v1/") {
		q.SetBasicAuth("admin", "secret")
	} else {
		q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	answer, err := r.Do(q)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode >= http.StatusBadRequest {
		err = fmt.Errorf("%s: %s: %s", request, answer.Status, text)
	}
	return string(text), err
}

// expect sends requests: each with its body, and a part of its answer.
func (r *reader) expect(steps [][3]string) error {
	for _, s := range steps {
		text, err := r.call(s[0], s[1])
		if err != nil {
			return err
		}
		if !strings.Contains(text, s[2]) {
			return fmt.Errorf("%s: %s, expected %s", s[0], text, s[2])
		}
	}
	return nil
}

func (r *reader) useAPI(feedURL string) error {
	quoted, _ := json.Marshal(feedURL)
	return r.expect([][3]string{
		{"POST /v1/categories", `{"title": "Sea"}`, `"id":2`},
		{"POST /v1/feeds", `{"category_id": 2, "feed_url": ` + string(quoted) + `}`, `"feed_id":1`},
		{"PUT /v1/feeds/1/refresh", "", ""},
		{"GET /v1/entries?status=unread&order=published_at", "", `"total":2`},
		{"GET /v1/entries?search=island", "", `"total":2`},
		{"GET /v1/entries?search=" + url.QueryEscape(`islands -"sailing ship"`), "", `"total":1,"entries":[{"id":1,`},
		{"GET /v1/entries?tags=sea", "", `"total":1`},
		{"PUT /v1/entries", `{"entry_ids": [2], "status": "read"}`, ""},
		{"PUT /v1/entries/1/bookmark", "", ""},
		{"PUT /v1/entries/1", `{"title": "The tower"}`, "tower"},
		{"GET /v1/entries?search=towers&starred=true", "", `"total":1`},
		{"GET /v1/feeds/counters", "", `"unreads":{"1":1}`},
		{"GET /v1/categories?counts=true", "", `"total_unread":1`},
		{"PUT /v1/users/1", `{"entry_sorting_direction": "desc"}`, `"desc"`},
		{"POST /v1/users", `{"username": "guest", "password": "secret"}`, `"id":2`},
		{"DELETE /v1/users/2", "", ""},
		{"GET /v1/export", "", "Harbour news"},
	})
}

func (r *reader) usePages() error {
	r.Jar, _ = cookiejar.New(nil)
	page, err := r.call("GET /", "")
	token := regexp.MustCompile(`name="csrf" value="([^"]+)"`).FindStringSubmatch(page)
	if token == nil {
		return fmt.Errorf("no form to log in: %v", err)
	}
	return r.expect([][3]string{
		{"POST /login", "username=admin&password=secret&csrf=" + url.QueryEscape(token[1]), "The tower"},
		{"GET /history", "", "Sailing ships"},
		{"GET /starred", "", "The tower"},
		{"GET /search?q=ship", "", "Sailing ships"},
		{"GET /unread/entry/1", "", "lighthouse"},
		{"GET /feeds", "", "Harbour news"},
		{"GET /categories", "", "Sea"},
		{"GET /settings", "", "admin"},
		{"GET /sessions", "", "127.0.0.1"},
		{"GET /integrations", "", "Fever"},
		{"GET /about", "", "Postgres"},
		{"PUT /v1/flush-history", "", ""},
		{"DELETE /v1/feeds/1", "", ""},
		{"GET /v1/entries", "", `"total":0`},
	})
}
