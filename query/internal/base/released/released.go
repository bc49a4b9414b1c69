package released

import (
	"embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
)

//go:embed *.txt
var files embed.FS

// firstFormat has the first list. It is meta.MinFormat.
const firstFormat = 6

// A list is the lines of all files.
type list struct {
	since  map[string]uint64
	lines  []string // in the order of formats, and of the file of each
	latest uint64
}

var loadList = sync.OnceValue(func() *list {
	l := &list{since: map[string]uint64{}}
	for format := uint64(firstFormat); ; format++ {
		text, err := files.ReadFile(fmt.Sprintf("%d.txt", format))
		if err != nil {
			l.addCatalog()
			return l
		}
		l.latest = format
		for line := range strings.Lines(string(text)) {
			line = strings.TrimSpace(line)
			if _, ok := l.since[line]; !ok && line != "" {
				l.since[line], l.lines = format, append(l.lines, line)
			}
		}
	}
})

// addCatalog adds a line "function NAME" for each function of catalog.txt. They are in no plan that is sent, so Lines leaves them out.
func (l *list) addCatalog() {
	text, _ := files.ReadFile("catalog.txt") // it is embedded
	for line := range strings.Lines(string(text)) {
		format, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		l.since["function "+name], _ = strconv.ParseUint(format, 10, 64)
	}
}

// Latest returns the format of the latest release.
func Latest() uint64 { return loadList().latest }

// Since returns the cluster format whose embedded list first has a line. For a line that no list has, it returns the
// format after the latest released one.
func Since(line string) uint64 {
	if format, ok := loadList().since[line]; ok {
		return format
	}
	return loadList().latest + 1
}

// Lines returns the lines with a prefix, without that, in the order of their release.
func Lines(prefix string) (found []string) {
	for _, line := range loadList().lines {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			found = append(found, rest)
		}
	}
	return slices.Clip(found)
}
