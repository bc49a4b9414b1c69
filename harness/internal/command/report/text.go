package report

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// maxNotices bounds a list of notices in Markdown.
const maxNotices = 50

// noticeList lists notices, each behind its kind in a tone.
func noticeList(notices []Notice, tone document.Tone) document.Stack {
	var list document.List
	for _, n := range notices {
		text := document.Text{{Text: n.Kind, Style: document.Strong, Tone: tone}, {Text: " " + n.Text}}
		if n.Where != "" {
			text = append(text, document.Span{Text: " (" + n.Where + ")", Tone: document.Soft})
		}
		list = append(list, text)
	}
	if len(list) <= maxNotices {
		return document.Stack{list}
	}
	return document.Stack{
		append(list[:maxNotices:maxNotices], document.Sayf("and %d more", len(list)-maxNotices)),
		document.Fold{Summary: document.Say("The others"), Blocks: []document.Block{list[maxNotices:]}, IsPageOnly: true},
	}
}

// foldTitle returns a title with a remark in small print, which may be empty.
func foldTitle(title, remark string) document.Text {
	text := document.Text{{Text: title, Style: document.Strong}}
	if remark != "" {
		text = append(text, document.Span{Text: " (" + remark + ")", Tone: document.Soft})
	}
	return text
}

// linkTo returns text that leads to a fold, or plain text if id is empty.
func linkTo(id, text string) document.Text {
	if id == "" {
		return document.Say(text)
	}
	return document.Text{{Text: text, Link: "#" + id}}
}

// joinKnown joins the parts that are not empty.
func joinKnown(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}

// absent stands for a number that is unknown.
var absent = document.Cell{Text: document.Toned(document.Soft, "–")}

// cell returns the number with its unit in small print.
func (n Number) cell() document.Cell {
	text := document.Say(n.Digits)
	if n.Unit != "" {
		text = append(text, document.Span{Text: "\u202f" + n.Unit, Tone: document.Soft})
	}
	return document.Cell{Text: text}
}

func optionalCell(v *float64, unit string) document.Cell {
	if v == nil {
		return absent
	}
	return formatNumber(*v, unit).cell()
}
