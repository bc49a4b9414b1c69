package serve

import (
	"bytes"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
)

// deployDir has the files that show how to run a node.
const deployDir = "../../../cmd/phantom/deploy"

// deployed reads a file of deployDir.
func deployed(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(deployDir, name))
	require.NoError(t, err)
	return string(text)
}

// flagsOnly returns the errors of arguments, except those about the files that they name, which do not exist here.
func flagsOnly(t *testing.T, args ...string) string {
	t.Helper()
	require.Equal(t, "serve", args[0])
	c := &cli.Console{Out: &clitest.Buffer{}, Err: &clitest.Buffer{}, Getenv: func(string) string { return "" }}
	_, err := readConfig(c, Command(), args[1:])
	if err == nil {
		return ""
	}
	require.NotErrorIs(t, err, cli.ErrReported, "%v", c.Err)
	require.NotErrorIs(t, err, flag.ErrHelp)
	// Each system has its own words, and Windows has others for a missing directory.
	_, noFile := os.Open("absent")
	_, noDirectory := os.Open("absent/absent")
	var rest []string
	for line := range strings.SplitSeq(err.Error(), "\n") {
		if !strings.Contains(line, errors.Unwrap(noFile).Error()) && !strings.Contains(line, errors.Unwrap(noDirectory).Error()) {
			rest = append(rest, line)
		}
	}
	return strings.Join(rest, "\n")
}

func TestDeployedConfiguration(t *testing.T) {
	require.Empty(t, flagsOnly(t, "serve", "--config", filepath.Join(deployDir, "phantom.conf")))
	require.Contains(t, deployed(t, "phantom.conf"), "\nhardened = true\n")
	unit := deployed(t, "phantomdb.service")
	sections := map[string]bool{}
	for line := range strings.Lines(unit) {
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			sections[line] = true
		default:
			require.Contains(t, line, "=")
		}
	}
	require.Equal(t, map[string]bool{"[Unit]": true, "[Service]": true, "[Install]": true}, sections)
	require.Contains(t, unit, "\nUser=phantomdb\n")
	require.Contains(t, unit, "\nExecStart=/usr/local/bin/phantom serve --config /etc/phantomdb/phantom.conf\n")
}

func TestDockerfile(t *testing.T) {
	text := deployed(t, "Dockerfile")
	_, image, ok := strings.Cut(text, "\nFROM scratch\n")
	require.True(t, ok)
	require.Contains(t, text, "-extldflags=-static", "the image has no libraries")
	require.Contains(t, image, "\nUSER 65532:65532\n")
	require.Regexp(t, `\nCOPY .*--chown=65532:65532 .* /tmp\n`, image)
	_, args, ok := strings.Cut(image, "\nCMD ")
	require.True(t, ok)
	var list []string
	require.NoError(t, yaml.Unmarshal([]byte(args), &list))
	require.Empty(t, flagsOnly(t, list...))
}

func TestKubernetes(t *testing.T) {
	type container struct {
		Image string
		Args  []string
		Ports []struct {
			Name          string
			ContainerPort string `yaml:"containerPort"`
		}
	}
	var kinds []string
	for d := yaml.NewDecoder(bytes.NewReader([]byte(deployed(t, "kubernetes.yaml")))); ; {
		var o struct {
			APIVersion string `yaml:"apiVersion"`
			Kind       string
			Spec       struct {
				Replicas       int
				MaxUnavailable int                   `yaml:"maxUnavailable"`
				UpdateStrategy struct{ Type string } `yaml:"updateStrategy"`
				Template       struct {
					Metadata struct{ Annotations map[string]string }
					Spec     struct {
						Containers      []container
						SecurityContext struct {
							Seccomp struct{ Type string } `yaml:"seccompProfile"`
						} `yaml:"securityContext"`
					}
				}
			}
		}
		err := d.Decode(&o)
		if errors.Is(err, io.EOF) {
			break
		}
		require.NoError(t, err)
		require.NotEmpty(t, o.APIVersion)
		if o.Kind == "PodDisruptionBudget" {
			require.Equal(t, 1, o.Spec.MaxUnavailable)
		}
		if kinds = append(kinds, o.Kind); o.Kind != "StatefulSet" {
			continue
		}
		require.Equal(t, 3, o.Spec.Replicas)
		require.Equal(t, "OnDelete", o.Spec.UpdateStrategy.Type, "the controller would delete pods without asking the disruption budget")
		c := o.Spec.Template.Spec.Containers[0]
		require.Regexp(t, `^ghcr\.io/phantomdb/phantomdb:\d+\.\d+\.\d+$`, c.Image, "the image that .ci/publish/image publishes")
		require.Equal(t, "RuntimeDefault", o.Spec.Template.Spec.SecurityContext.Seccomp.Type, "the restricted policy requires a profile")
		for i, a := range c.Args {
			c.Args[i] = strings.ReplaceAll(a, "$(NAME)", "phantomdb-0")
		}
		require.Empty(t, flagsOnly(t, c.Args...))
		require.Contains(t, c.Args, "--hardened")
		scraped := o.Spec.Template.Metadata.Annotations["prometheus.io/port"]
		require.Contains(t, c.Args, "--http=0.0.0.0:"+scraped)
		names := map[string]string{}
		for _, p := range c.Ports {
			names[p.ContainerPort] = p.Name
		}
		require.Contains(t, deployed(t, "podmonitor.yaml"), "- port: "+names[scraped]+"\n")
		require.Equal(t, 2, strings.Count(deployed(t, "kubernetes.yaml"), "image: "+c.Image+"\n"), "the backup has the version of the nodes")
	}
	require.Equal(t, []string{"Service", "Service", "PodDisruptionBudget", "StatefulSet", "PersistentVolumeClaim", "CronJob"}, kinds)
}
