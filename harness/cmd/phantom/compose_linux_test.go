package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// composeUp runs the services of compose.yaml, except Grafana, as processes on loopback. The nodes are machines 1 to 3, the probe is
// machine 4 and Prometheus machine 0. It returns the data source that Grafana would use.
func composeUp(t *testing.T) (*operator, prometheus) {
	t.Helper()
	var file struct {
		Services map[string]struct {
			Command, Volumes []string
			Environment      map[string]string
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(deployed(t, "compose.yaml")), &file))
	o := newOperator(t)
	o.run(o.script(1, "containers.md", "Docker Compose", "sh", "docker run -i --rm phantomdb", "phantom", "docker compose up -d", "",
		"docker compose run --rm cert", "phantom cert", "db$i", "127.0.0.1")[0])

	services := []string{"prometheus", "db1", "db2", "db3", "probe"}
	httpPorts := []string{":9090", ":7480", ":7480", ":7480", ":7490"}
	addresses := func(host string, i int) []string {
		m := &o.machines[i]
		return []string{host + ":7400", m.peer, host + ":5432", m.sql, host + httpPorts[i], m.http}
	}
	shared := []string{"_interval: 15s", "_interval: 1s", "${PGPASSWORD:?}", "secret", "/run/secrets/", "", "=/certs/", "=certs/"}
	for i, name := range services {
		shared = append(shared, addresses(name, i)...)
	}
	local := strings.NewReplacer(shared...)

	// The root of a container is a directory with the name of its service.
	for name, service := range file.Services {
		for _, volume := range service.Volumes {
			if parts := strings.Split(volume, ":"); strings.HasPrefix(volume, "./") {
				target := filepath.Join(o.dir, name, parts[1])
				require.NoError(t, os.MkdirAll(filepath.Dir(target), 0o700))
				require.NoError(t, os.WriteFile(target, []byte(local.Replace(deployed(t, parts[0]))), 0o600))
			}
		}
	}
	var waits []func()
	for i, name := range services {
		line, program := "env -u PGUSER -u PGPASSWORD ", "phantom"
		if name == "prometheus" {
			program = name
		}
		for variable, value := range file.Services[name].Environment {
			line += variable + "=" + value + " "
		}
		line = local.Replace(line + program + " " + strings.Join(file.Services[name].Command, " "))
		line = strings.NewReplacer(append(addresses("0.0.0.0", i), "=/", "="+name+"/")...).Replace(line)
		require.NotContains(t, line, "0.0.0.0")
		waits = append(waits, o.serve(i, line))
	}
	for _, wait := range waits[1:4] {
		wait()
	}

	var grafana struct {
		Datasources []struct{ URL string }
		Providers   []struct{ Options struct{ Path string } }
	}
	for _, kind := range []string{"datasources", "dashboards"} {
		require.NoError(t, yaml.Unmarshal([]byte(o.run("cat grafana/etc/grafana/provisioning/"+kind+"/*.yaml")), &grafana))
	}
	home := file.Services["grafana"].Environment["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]
	require.FileExists(t, filepath.Join(o.dir, "grafana", home))
	require.Equal(t, filepath.Dir(home), grafana.Providers[0].Options.Path)
	require.Equal(t, "http://"+o.machines[0].http, grafana.Datasources[0].URL)
	return o, prometheus{t, grafana.Datasources[0].URL}
}
