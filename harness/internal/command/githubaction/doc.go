// Command githubaction reports the results of a gate to GitHub: the last part of the action in .github/actions/benchgate.
//
//	githubaction cpu|counters|all|never RESULTS [PREFIX]
//
// RESULTS is the folder that a gate was given by --out, with what it printed in log.txt. PREFIX is the folder of the
// module in its repository. The summary goes to $GITHUB_STEP_SUMMARY, outputs to $GITHUB_OUTPUT, and annotations to
// standard output, as GitHub documents it in "Workflow commands for GitHub Actions".
package main
