// Package shortcut names the fast paths of this layer. Package txn/shortcuts describes them and their methods. In an ordinary build the
// methods do nothing, and the compiler inlines them.
package shortcut
