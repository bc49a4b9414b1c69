package value

import (
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// An xml is well-formed content, as it was written.
func init() {
	register(XML, descriptor{
		info: info{
			Name: "xml", OID: 142, Format: 5, Unordered: true,
			Samples: []string{"", "text", `<a b="1">c&amp;</a><d/>`, `<?xml version="1.0" encoding="latin1"?><a/>`, "<a>", "<a></b>", `<a b="1" b="2"/>`, "&c;"},
		},
		layout: LayoutTexts, parse: parseXML, append: appendXML, send: sendText, receive: receiveText,
		casts: []cast{{XML, Text, assignment, relabel}},
	})
}

const invalidXMLContent sqlstate.Code = "2200N"

var (
	xmlDeclaration = regexp.MustCompile(`^<\?xml\s+version\s*=\s*["']([^"']*)["'](?:\s+encoding\s*=\s*["'][^"']*["'])?(?:\s+standalone\s*=\s*["'](yes|no)["'])?\s*\?>`)
	xmlEntity      = regexp.MustCompile(`<!ENTITY\s+([^\s%]+)`)
)

func parseXML(text string, k Kind, _ Locale) (Value, error) {
	d := xml.NewDecoder(strings.NewReader(text[len(xmlDeclaration.FindString(text)):]))
	d.Entity = map[string]string{}
	for {
		token, err := d.Token()
		if err == nil {
			err = checkXMLToken(token, d.Entity)
		}
		if errors.Is(err, io.EOF) {
			return NewString(k, text), nil
		}
		if err != nil {
			return Value{}, sqlstate.New(invalidXMLContent, "invalid XML content").With(err.Error(), "")
		}
	}
}

// checkXMLToken checks what package xml does not. It adds the declared entities, which are never expanded.
func checkXMLToken(token xml.Token, entities map[string]string) error {
	switch t := token.(type) {
	case xml.ProcInst:
		if strings.EqualFold(t.Target, "xml") {
			return errors.New("the XML declaration is invalid, or not at the start")
		}
	case xml.Directive:
		for _, match := range xmlEntity.FindAllSubmatch(t, -1) {
			entities[string(match[1])] = ""
		}
	case xml.StartElement:
		seen := map[xml.Name]bool{}
		for _, a := range t.Attr {
			if seen[a.Name] {
				return errors.New("attribute " + a.Name.Local + " is repeated")
			}
			seen[a.Name] = true
		}
	}
	return nil
}

// appendXML leaves out the encoding, which is always the client's, and a declaration that then says nothing.
func appendXML(b []byte, v Value) []byte {
	match := xmlDeclaration.FindStringSubmatch(v.s)
	if match == nil {
		match = []string{"", "1.0", ""}
	}
	content, version, standalone := v.s[len(match[0]):], match[1], match[2]
	switch {
	case standalone != "":
		standalone = ` standalone="` + standalone + `"`
	case version == "1.0":
		return append(b, strings.TrimPrefix(content, "\n")...)
	}
	return append(b, `<?xml version="`+version+`"`+standalone+"?>"+content...)
}
