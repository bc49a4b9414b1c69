package testbed

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// writeCredentials gives node i the file of users and, in a network, its certificate. It returns the flags that name them.
func (f *Cluster) writeCredentials(i int) (flags []string, err error) {
	h, dir := f.Host(i), fmt.Sprint("certs", i)
	secret, err := pgwire.NewSecret(f.password)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{dir + "/users": fmt.Appendln(nil, catalog.FirstRoleName, secret)}
	flags = []string{"--users", filepath.Join(h.Dir, dir, "users")}
	if f.network != nil {
		certs, err := f.network.issue(uint64(i), h.Address)
		if err != nil {
			return nil, err
		}
		for name, data := range certs {
			files[dir+"/"+name] = data
		}
		flags = append(flags, "--certs", filepath.Join(h.Dir, dir))
	}
	return flags, h.WriteFiles(context.Background(), files)
}

// Login returns the user and the password of the cluster's superuser, or nil if clients need no password.
func (f *Cluster) Login() *url.Userinfo {
	if f.password == "" {
		return nil
	}
	return url.UserPassword(catalog.FirstRoleName, f.password)
}

// clientAddress returns the connection URL for a node's SQL address.
func (f *Cluster) clientAddress(sql string) string {
	user, mode := "test", "disable"
	if f.password != "" {
		user = f.Login().String()
	}
	if f.network != nil {
		mode = "require"
	}
	return "postgres://" + user + "@" + sql + "/?sslmode=" + mode
}
