# Runs, skips and times the steps of .ci/run, which sources it after lib.sh, and sets artifacts.
# shellcheck shell=bash disable=SC2034,SC2154 # it shares variables with .ci/run
#
# The function step_NAME is a step. It always runs, unless one of these functions exists:
#
#   inputs_NAME    prints hashes of all that the step reads, other than common_inputs
#   packages_NAME  prints packages whose tests are independent. The step gets those to run as its arguments
#
# A step passes the array uncached to go test.

passed=$ci_cache/passed

# inputs ARGUMENT... prints hashes of files: see .ci/tools/inputs.
inputs() { "$artifacts/tools/inputs" . "$@"; }

hash_input() { git hash-object --stdin; }

# prepare_steps SCOPE precedes the first step. The scope is one of:
#
#   due   the whole gate, except what has passed with the same inputs
#   all   the whole gate
#   some  single steps. They also pay for the builds that they share with others, so they have no budget, and no pass is recorded
prepare_steps() {
	scope=$1 judges=yes
	mkdir -p "$artifacts" "$passed" && : >"$artifacts/times.txt"
	find "$passed" -type f -mtime +30 -delete
	go -C .ci/tools build -o "$artifacts/tools/" ./inputs ./cputime
	"$artifacts/tools/cputime" sample >"$artifacts/speed.txt" &
	sampler=$!
	trap finish_steps EXIT
	machine=$(describe_machine | hash_input)
	scripts=$(common_inputs) # now, because the shell has read them
	common=$(hash_input <<<"$machine $scripts")
	libraries=$(describe_libraries | hash_input)
	if [ "$scope" = some ]; then
		judges=
	elif [ "$(nproc)" != 2 ]; then
		# Tests that keep all CPUs busy for a fixed time cost more with more of them.
		printf 'the budgets of CPU time hold for 2 CPUs, and are not checked with %d: taskset -c 0,1 .ci/run checks them\n' "$(nproc)"
		judges=
	fi
}

finish_steps() {
	local group
	for group in "${lanes[@]}"; do kill -- "-$group" 2>/dev/null || true; done
	kill "$sampler" 2>/dev/null || true
	judge_times "$artifacts/times.txt" || true # each step was judged at its end
}

judge_times() { "$artifacts/tools/cputime" judge .ci/budgets.txt "$1" "$artifacts/speed.txt"; }

# records NAME prints what a pass of a step would record: the name of a file in $passed, and the package if the step has any.
records() {
	local listed hashes
	if declare -F "packages_$1" >/dev/null; then
		listed=$("packages_$1")
		# shellcheck disable=SC2086 # one word each
		inputs tests $listed | awk -v prefix="$1-${common:0:16}" '{ name = $2; gsub("/", "_", name); print prefix "-" $1 name, $2 }'
	else
		hashes=$("inputs_$1")
		printf '%s-%s\n' "$1" "$(hash_input <<<"$common $hashes")"
	fi
}

# step NAME runs a step, except what has passed with the same inputs.
step() {
	local name=$1 before record package due=() arguments=() skipped=()
	if ! declare -F "inputs_$name" >/dev/null && ! declare -F "packages_$name" >/dev/null; then
		run_step "$name"
		return
	fi
	before=$(records "$name")
	while read -r record package; do
		if [ "$scope" = due ] && [ -e "$passed/$record" ]; then
			skipped+=("${package:-${record:0:${#name}+13}}")
		else
			due+=("$passed/$record") arguments+=(${package:+"$package"})
		fi
	done <<<"$before"
	if [ "${#skipped[@]}" != 0 ]; then
		printf '== %s: skipped, having passed with the same inputs: %s\n' "$name" "${skipped[*]}"
	fi
	[ "${#due[@]}" != 0 ] || return 0
	run_step "$name" "${arguments[@]}"
	# After an edit during the step, it is not known which version has passed.
	if [ "$scope" != some ] && [ "$(records "$name") $(common_inputs)" = "$before $scripts" ]; then touch "${due[@]}"; fi
}

# run_step NAME ARGUMENT... runs a step in a shell of its own, and holds its CPU time to its budget. It is a part of step.
run_step() {
	local name=$1 status=0 cache=cold uncached=() marks verdict TIMEFORMAT
	# The caches are warm if the step has passed with the same libraries. One mark is named like an entry of Go's build cache, and
	# so is removed with the others: by go clean -cache, or after five days without use.
	marks=({"$passed","$(go env GOCACHE)/00"}/"phantomdb-$name-$libraries-d")
	case $name in
	lint) marks[0]+=-$(pwd -P | hash_input) ;; # its cache belongs to the checkout
	paired) marks[0]+=-$machine ;;             # the releases' counts depend on it
	esac
	[ "$(find "${marks[@]}" -mtime -4 2>/dev/null | wc -l)" -ne 2 ] || cache=warm
	[ -n "$judges" ] || cache=unjudged
	# Go caches the tests of a step that is over its budget, so the next run would pass. Only the whole gate may use and fill that cache.
	if [ "$scope" != due ] || [ -e "$passed/$name.over" ]; then uncached=(-count=1); fi
	printf '== %s\n' "$name"
	TIMEFORMAT="$name $cache $(date +%s) %0R %2U %2S"
	# In the background, because set -e has no effect in a command whose status is tested.
	{ set +e && time { (set -e && "step_$name" "${@:2}") 2>&1; }; } 2>"$artifacts/$name.time" </dev/null &
	wait $! || status=$?
	cat "$artifacts/$name.time" >>"$artifacts/times.txt"
	if [ "$status" = 0 ] && ! verdict=$(judge_times "$artifacts/$name.time" 2>&1); then
		printf '%s\n' "$verdict"
		touch "$passed/$name.over"
		status=1
	fi
	if [ "$status" != 0 ]; then
		printf '== %s: FAILED\n' "$name"
		rm -f "${due[@]}" # a failure outweighs an earlier pass with the same inputs
	elif [ "$scope" != some ]; then
		touch "${marks[@]}"
		[ -z "$judges" ] || rm -f "$passed/$name.over"
	fi
	return "$status"
}

# in_order STEP... runs steps up to the first failure.
in_order() {
	local name
	for name in "$@"; do step "$name"; done
}

# start LANE NICENESS STEP... runs steps in the background. A lane has a process group of its own, which ends with the script.
declare -A lanes
start() {
	set -m
	in_order "${@:3}" >"$artifacts/$1.txt" 2>&1 &
	lanes[$1]=$!
	set +m
	renice -n "$2" -g "$!" >/dev/null 2>&1 || true # it may have ended
}

# await LANE... waits for lanes, and prints their output.
await() {
	local lane status=0
	for lane in "$@"; do
		wait "${lanes[$lane]}" || status=1
		unset "lanes[$lane]"
		cat "$artifacts/$lane.txt"
	done
	return "$status"
}
