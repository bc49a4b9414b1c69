// Package markdown escapes untrusted text for GitHub's Markdown: benchmark names, commit messages and errors.
package markdown
