package nodemetrics

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/harness/internal/base/localhttp"
)

// Read returns the values of a node's metrics, keyed by name and labels as printed. It returns nil if the node does not
// answer.
func Read(ctx context.Context, address string) map[string]float64 {
	return read(ctx, address, "/metrics")
}

// ReadOwn is Read without the metrics for which the node asks other nodes.
func ReadOwn(ctx context.Context, address string) map[string]float64 {
	return read(ctx, address, "/metrics?node")
}

func read(ctx context.Context, address, path string) map[string]float64 {
	body, err := get(ctx, address, path, nil)
	if err != nil {
		return nil
	}
	defer body.Close()
	values := map[string]float64{}
	for lines := bufio.NewScanner(body); lines.Scan(); {
		name, text, _ := strings.Cut(lines.Text(), " ")
		if v, err := strconv.ParseFloat(text, 64); err == nil {
			values[name] = v
		}
	}
	return values
}

// maxProfile bounds the size of a profile, which has some hundred kB.
const maxProfile = 64 << 20

// Profile returns a profile of package runtime/pprof, such as heap. A node serves profiles only to its own machine, and with
// passwords only to a superuser. login may be nil.
func Profile(ctx context.Context, address, name string, login *url.Userinfo) (*profile.Profile, error) {
	body, err := get(ctx, address, "/debug/pprof/"+name, login)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return profile.Parse(io.LimitReader(body, maxProfile))
}

// get returns the body of a successful GET request.
func get(ctx context.Context, address, path string, login *url.Userinfo) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+strings.TrimSuffix(strings.TrimPrefix(address, "http://"), "/")+path, nil)
	if err != nil {
		return nil, err
	}
	r.Close = true // so that no idle connection to a killed node remains
	answer, err := localhttp.Do(r, login)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		_ = answer.Body.Close()
		return nil, fmt.Errorf("%s%s: %s", address, path, answer.Status)
	}
	return answer.Body, nil
}
