// Package wholefile replaces files as a whole: a reader finds the old content or the new one, and never
// a part of it, also after a crash.
//
// Only a regular file can be replaced by renaming another one over it. Special files, such as /dev/null, a named pipe
// or the shell's >(command), are written in place: as root a rename would turn the machine's /dev/null into a file.
// Through a symbolic link the file that it names is replaced.
//
// A command checks with [CheckOutputs], before its work, that the files it will replace are of its own [Kind].
package wholefile
