// Command rehearsal runs the workflows of this repository on this machine; .ci/rehearse builds and starts it.
//
// It reads the workflow files, and runs the steps of their Linux jobs with bash, as an ordinary user, each job in a new checkout of a
// local remote. The actions of others, gh and docker are stand-ins. They refuse what they do not know, and what the job's token does
// not permit. Scripts choose their short form by the variable REHEARSAL, and workflows by variables of the repository.
//
// A scenario plays the events that start a workflow, and checks what the workflow leaves on GitHub.
//
// It does not run the jobs of other systems, and runs those with a container on this machine. Go is that of this machine.
package main
