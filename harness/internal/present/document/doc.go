// Package document has the one form in which a command tells people its result, and its three renderers: [Document.Print] for the
// terminal, [Document.WriteMarkdown] for pull requests, and [Document.WriteHTML] for a page in one file.
//
// A command builds one [Document], and formats nothing by itself. Each renderer opens with the headline, which is the verdict in one
// sentence. Details go into a [Fold]. All strings are plain text: the renderers escape them, so a benchmark's name or a user's SQL cannot
// become markup, a mention on GitHub, or an escape sequence.
//
// The renderers differ only in what their medium cannot show:
//
//	                   terminal        Markdown   HTML
//	closed Fold        its Hint        folded     folded
//	Chart, FlameGraph  its Instead     likewise   yes
//	Plot, Breakdown    as a table      likewise   yes
//	Bar, Span.Link     no              only URLs  yes
//
// Markdown stays below the size of a job summary on GitHub: it cuts tables and leaves out blocks, and says so.
//
// Formats for programs, such as JSON, JUnit and benchmark text, have their own encoders.
package document
