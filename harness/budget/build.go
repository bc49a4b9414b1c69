package budget

import (
	"go/version"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// currentBuild describes what determines the allocations of the running program, such as "go1.27 linux/amd64 cgo". It
// omits the patch version: those rarely change allocations, and the check would end unnoticed with each of them.
func currentBuild() string {
	var settings []debug.BuildSetting
	if info, ok := debug.ReadBuildInfo(); ok {
		settings = info.Settings
	}
	return describeBuild(runtime.Version(), runtime.GOOS+"/"+runtime.GOARCH, settings, testing.CoverMode() != "")
}

// neutralSettings only shorten a build: they leave out debug information, and a C library that Pebble does not need.
var neutralSettings = []string{"-gcflags=all=-dwarf=false", "-tags=pebblegozstd"}

func describeBuild(goVersion, platform string, settings []debug.BuildSetting, cover bool) string {
	goVersion, _, _ = strings.Cut(goVersion, " ") // experiments may follow
	if lang := version.Lang(goVersion); lang != "" {
		goVersion = lang
	}
	words := []string{goVersion, platform}
	for _, s := range settings {
		switch s.Key {
		case "CGO_ENABLED":
			if s.Value == "1" {
				words = append(words, "cgo")
			}
		case "-race", "-msan", "-asan", "-pgo":
			words = append(words, s.Key)
		case "-gcflags", "-tags", "GOEXPERIMENT", "GOFIPS140":
			if setting := s.Key + "=" + s.Value; !slices.Contains(neutralSettings, setting) {
				words = append(words, setting)
			}
		}
	}
	if cover {
		words = append(words, "-cover")
	}
	return strings.Join(words, " ")
}
