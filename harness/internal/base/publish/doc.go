// Package publish decides what a file for others may take: a comment, a job summary, a report, a trend. Arguments, variables and the
// output of a user's program can have secrets anywhere, so a file takes from them only what this package lists.
//
//   - [Arguments] keeps the values of the listed flags.
//   - [Results] keeps the listed lines of a benchmark's output.
//   - The message of a failure is free text, and a report is of little use without it. [Message] and [Output] hide in it each value that
//     the program was given, unless its variable is listed.
//
// TestPublishedFilesHaveNoSecrets tries all commands, and lists the fields of their files.
package publish
