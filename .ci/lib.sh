# Functions that the scripts of this folder share; they source it.
# shellcheck shell=bash

# The pinned tools. The linters in Go have their versions in .ci/tools/go.mod.
go_version=go1.27.5 # unless the machine has another release of this minor version
shellcheck_version=0.9.0
node_version=26 # or a later one
ci_cache=${XDG_CACHE_HOME:-$HOME/.cache}/phantomdb-ci

# sized FULL SHORT prints FULL, or SHORT in a rehearsal: see .ci/rehearse.
sized() {
	if [ -n "${REHEARSAL:-}" ]; then printf '%s\n' "$2"; else printf '%s\n' "$1"; fi
}

# as_root COMMAND... runs a command of the system's package manager.
as_root() {
	if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

# install WHAT PACKAGE... installs packages, if the machine has apt.
install() {
	local what=$1
	shift
	if ! command -v apt-get >/dev/null; then
		printf '%s is missing and there is no apt-get to install it with\n' "$what"
		return 1
	fi
	printf 'installing %s\n' "$what"
	as_root apt-get update -q && as_root apt-get -o DPkg::Lock::Timeout=300 install -q -y --no-install-recommends "$@"
}

# find_programs NAME... installs the programs that are missing, from the packages of the same names.
find_programs() {
	local name
	for name in "$@"; do command -v "$name" >/dev/null || install "$name" "$name" || return 1; done
}

# find_packages PACKAGE... installs the packages that are missing.
find_packages() {
	dpkg -s "$@" >/dev/null 2>&1 || install "$*" "$@" >&2
}

# find_go finds or installs the Go of the cost budgets and the simulator. It sets the flags of .ci/env, unless the script has set
# plain_build to share the build cache of the README's commands.
find_go() {
	local root
	if ! command -v go >/dev/null && [ -x /usr/local/go/bin/go ]; then
		export PATH=$PATH:/usr/local/go/bin
	fi
	# Any Go from 1.21 on fetches another version.
	command -v go >/dev/null || install Go golang-go ca-certificates || return 1
	root=$(go env GOROOT)
	if [[ $(go env GOVERSION) != "${go_version%.*}".* || $root == "$(go env GOMODCACHE)"/* ]]; then
		# Through a link, because the simulator cannot change a toolchain whose path is in the module cache.
		root=$(GOROOT='' GOTOOLCHAIN=$go_version go env GOROOT) && mkdir -p "$ci_cache" && ln -sfn "$root" "$ci_cache/$go_version" || return 1
		export GOROOT=$ci_cache/$go_version PATH=$ci_cache/$go_version/bin:$PATH GOTOOLCHAIN=local
	fi
	[ -n "${plain_build:-}" ] || . .ci/env
}

# find_postgres puts the reference version of PostgreSQL first on the path, and installs it if necessary. Tests compare SQL results
# with it. It also installs PgBouncer. Tests fail without these from then on, and do not skip.
find_postgres() {
	local version debian
	version=$(sed -n 's/^const referenceVersion = "\(.*\)"/\1/p' harness/target/postgres/need.go)
	debian=/usr/lib/postgresql/$version/bin
	if [[ $(initdb --version 2>/dev/null) != *" $version."* ]]; then
		if [ ! -x "$debian/initdb" ]; then
			install "PostgreSQL $version" postgresql-common || return 1
			# A distribution has one version. The project's own repository has all.
			# A name that another package only mentions has an empty description.
			[ -n "$(apt-cache show "postgresql-$version" 2>/dev/null)" ] || as_root /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y || return 1
			install "PostgreSQL $version" "postgresql-$version" || return 1
		fi
		export PATH=$debian:$PATH
	fi
	command -v pgbouncer >/dev/null || [ -x /usr/sbin/pgbouncer ] || install PgBouncer pgbouncer || return 1
	export PHANTOM_POSTGRES=1
}

# needs finds Go, a C compiler and PostgreSQL, or installs them.
needs() {
	find_go || return 1
	# The race detector needs cgo, and cgo a C compiler.
	command -v "$(go env CC)" >/dev/null || install 'a C compiler' gcc libc6-dev || return 1
	find_postgres && go version
}

# from_conda DIRECTORY NAME VERSION copies conda-forge's build of a program into a directory, if micromamba is installed and finds it.
from_conda() {
	command -v micromamba >/dev/null && timeout 90 micromamba create -q -y --no-deps -p "$1/conda" -c conda-forge "$2==$3" &&
		cp "$1/conda/bin/$2" "$1/" && "$1/$2" --version
	local status=$?
	rm -rf "$1/conda"
	[ "$status" = 0 ] || rm -f "$1/$2"
	return "$status"
}

# find_shellcheck puts the pinned shellcheck first on the path. Other versions have other findings.
find_shellcheck() {
	local dir=$ci_cache/shellcheck-$shellcheck_version
	is_pinned() { [[ $(shellcheck --version 2>/dev/null) == *"version: $shellcheck_version"* ]]; }
	export PATH=$dir:$PATH
	is_pinned || { mkdir -p "$dir" && from_conda "$dir" shellcheck "$shellcheck_version"; } || install shellcheck shellcheck
	hash -r
	is_pinned || { printf 'shellcheck %s is missing: put it into %s\n' "$shellcheck_version" "$dir" && return 1; }
}

# need_node fails without the Node.js of the programs in JavaScript. Debian's package is too old to install instead.
need_node() {
	local found
	found=$(node --version 2>/dev/null) || found=none
	[[ $found =~ ^v([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge "$node_version" ] && return
	printf '%s: Node.js is %s: put version %s or later on the PATH\n' "${0##*/}" "$found" "$node_version" >&2
	return 1
}

find_qemu() {
	command -v qemu-aarch64-static >/dev/null || install 'an emulator of Arm' qemu-user-static
}

find_arm_compiler() {
	command -v aarch64-linux-gnu-gcc >/dev/null || install 'a C compiler for Arm' gcc-aarch64-linux-gnu libc6-dev-arm64-cross
}

# find_peers installs the servers that phantom-adapter drives.
find_peers() {
	local server
	PATH=$PATH:/usr/sbin
	command -v mariadbd || install MariaDB mariadb-server-core mariadb-client-core || return 1
	for server in etcd-server redis-server; do
		command -v "${server/etcd-server/etcd}" && continue
		install "$server" "$server" || return 1
		as_root systemctl disable --now "${server/etcd-server/etcd}" || true # phantom starts its own
	done
}

# find_prometheus installs Prometheus and promtool. Tests fail without them from then on, and do not skip.
find_prometheus() {
	if ! command -v prometheus >/dev/null; then
		install Prometheus prometheus || return 1
		as_root systemctl disable --now prometheus || true # the tests start their own
	fi
	find_programs promtool && export PHANTOM_PROMETHEUS=1
}

# find_sshd installs the server of ssh, and the programs that set up and watch its hosts, if they are missing.
find_sshd() {
	PATH=$PATH:/usr/sbin
	hash sshd ssh ip tc ping pkill 2>/dev/null || install 'sshd, ip and ping' openssh-server iproute2 iputils-ping procps
}

# find_browser sets PHANTOM_CHROMIUM to a browser, or installs one.
find_browser() {
	browser() { command -v chromium || command -v chromium-browser || command -v google-chrome; }
	if [ -z "${PHANTOM_CHROMIUM:-}" ]; then
		browser >/dev/null || install Chromium chromium || return 1
		PHANTOM_CHROMIUM=$(browser)
	fi
	export PHANTOM_CHROMIUM
}

# data_dir OTHER prints a folder on a disk whose sync takes time, if there is one.
data_dir() {
	local dir kind start nanos
	for dir in ${PHANTOM_DIR:+"$PHANTOM_DIR"} "${TMPDIR:-/tmp}" "$1"; do
		mkdir -p "$dir"
		kind=$(stat -f -c %T "$dir" 2>/dev/null || echo disk)
		case $kind in tmpfs | ramfs) continue ;; esac
		start=$(date +%s%N)
		case $start in *N) echo "$dir"; return ;; esac # no nanoseconds, so no probe
		dd if=/dev/zero of="$dir/.probe" bs=4k count=100 oflag=dsync 2>/dev/null || continue
		nanos=$((($(date +%s%N) - start) / 100))
		rm -f "$dir/.probe"
		if [ "$nanos" -ge 25000 ]; then
			echo "$dir"
			return
		fi
	done
}

# choose_disk OTHER makes benchmarks keep durable data on a disk: under
# PHANTOM_DIR, in the temporary folder, or in OTHER.
choose_disk() {
	local dir
	dir=$(data_dir "$1")
	if [ -n "$dir" ]; then
		export PHANTOM_DIR=$dir
	else
		# The cases must run all the same; their lines then say disk=unsafe.
		printf 'no disk here has a sync that takes time\n'
		export PHANTOM_DISK_UNSAFE=1
	fi
	printf 'data in %s\n' "${PHANTOM_DIR:-the temporary folder}"
}

# summary FILE appends a file to the summary of the job, where there is one.
summary() {
	if [ -n "${GITHUB_STEP_SUMMARY:-}" ]; then cat "$1" >>"$GITHUB_STEP_SUMMARY"; fi
}

# stamp prints the lines of benchmark text that say what was measured where.
stamp() {
	printf 'commit: %s\ndate: %s\ncores: %s\ncpu: %s\n' "$(git rev-parse HEAD 2>/dev/null || echo unknown)" "$(date -u +%F)" "$(nproc)" \
		"$(sed -n 's/^model name.*: //p' /proc/cpuinfo | sort -u | grep . || uname -m)"
}

# figures TEMPLATES NAME RESULTS prints a table of testdata/figures for some results.
figures() { go run ./harness/internal/command/figures "testdata/figures/$1.md" "$2" "$3"; }

# measure FOLDER ARGUMENT... empties a folder, and runs phantom run with these arguments and its
# output there. The status is that of the run; results.txt is missing if there are no results.
measure() {
	local to=$1
	shift
	rm -rf "$to" && mkdir -p "$to" && needs && choose_disk "$to" || return
	go build -o "$to/phantom" ./harness/cmd/phantom || return
	"$to/phantom" run "$@" --out "$to/results.txt" --artifacts "$to/artifacts"
}

# judge FOLDER BASELINES ARGUMENT... checks the results in a folder against baselines, by phantom
# check with these arguments, and writes a report and a summary. The status is that of check.
judge() {
	local to=$1 status=0
	local all=("$to/results.txt" --artifacts "$to/artifacts" --baselines "$2")
	shift 2
	"$to/phantom" check "${all[@]}" "$@" >"$to/check.txt" 2>"$to/check.log" || status=$?
	"$to/phantom" check "${all[@]}" "$@" --json >"$to/check.json" 2>/dev/null || true
	# Failed and truncated results are part of the verdict.
	cat "$to/check.log" >>"$to/check.txt"
	cat "$to/check.txt"
	# Write a report if check could read the results; otherwise there is only its error.
	"$to/phantom" report "${all[@]}" -o "$to/report.html" --markdown "$to/summary.md" || [ $? = 3 ] || cp "$to/check.txt" "$to/summary.md"
	summary "$to/summary.md"
	return "$status"
}

# start_node PHANTOM DIRECTORY starts a node with its files in a directory. It sets node to its process and address to its SQL address.
start_node() {
	"$1" serve --data "$2/data" --listen 127.0.0.1:0 --sql 127.0.0.1:0 --http none --memory 512MiB >"$2/node.txt" 2>"$2/node.log" &
	node=$!
	until grep -qs '^ready' "$2/node.txt"; do
		kill -0 "$node" 2>/dev/null || { cat "$2/node.log" && return 1; }
		sleep 0.1
	done
	# shellcheck disable=SC2034 # for the caller
	address=$(sed -n 's/^sql //p' "$2/node.txt")
}

# fetch_artifact NAME downloads the output of a job of the same run to _artifacts/NAME, if there is any.
fetch_artifact() {
	[ -d "_artifacts/$1" ] || gh run download "$GITHUB_RUN_ID" --name "$1" --dir "_artifacts/$1" || printf 'nothing is there from %s\n' "$1"
}

# issue TITLE STATE FILE opens the issue with that title, with the text of a file, or closes it, with that text as a comment. An open
# issue gets the new text. An edit notifies no user, so it also gets a comment if the first line of its text changes.
issue() {
	local title=$1 state=$2 text number before
	# The text of an issue holds 65,536 characters.
	text=$(head -c 60000 "$3")
	number=$(gh issue list --state open --search "in:title \"$title\"" --json number,title --jq "map(select(.title == \"$title\"))[0].number // empty") || return
	case $state$number in
	open) gh issue create --title "$title" --body "$text" ;;
	open*)
		before=$(gh issue view "$number" --json body --jq .body) && gh issue edit "$number" --body "$text" || return
		[ "${before%%$'\n'*}" = "${text%%$'\n'*}" ] || gh issue comment "$number" --body "${text%%$'\n'*}"
		;;
	closed) ;;
	closed*) gh issue close "$number" --comment "$text" ;;
	esac
}

# takes_nothing "$@" exits if a script that takes no arguments was given one.
takes_nothing() {
	[ $# = 0 ] && return
	printf '%s: argument "%s": expected none\n' "${0##*/}" "$1" >&2
	exit 2
}

# The help of a script is the comment at its top. The script has left the directory to which $0 is relative.
case ${1:-} in
-h | --help)
	cd "$OLDPWD" && sed -n '/^# shellcheck/d; 2,/^[^#]/s/^# \{0,1\}//p' "$0"
	exit
	;;
esac

# releases prints the version of each release, oldest first.
releases() {
	awk '/^[0-9]/ { print $1 }' .ci/compat/releases.txt
}

# released_commit [VERSION] prints the commit of a release, by default the latest, or says that the history lacks it.
released_commit() {
	local version=${1:-$(releases | tail -n 1)} commit
	commit=$(awk -v version="$version" '/^[0-9]/ && $1 == version { print $2 }' .ci/compat/releases.txt)
	if [ -z "$commit" ]; then
		printf 'there is no release "%s": expected one of %s\n' "$version" "$(releases | paste -s -d ' ' -)" >&2
		return 2
	fi
	if ! git rev-parse --verify --quiet "$commit^{commit}"; then
		printf 'the history lacks %s, release %s: git fetch --unshallow\n' "$commit" "$version" >&2
		return 3
	fi
}

# twins_command prints the --prepare of a gate that gives a revision from 0.4.0 on the twins, if it lacks them. They come from their
# first commit, whose test helpers fit.
twins_command() {
	echo "test -f harness/twin.go || git checkout -q $(git log -1 --format=%h --diff-filter=A -- harness/twin.go) --" \
		"harness/twin.go 'harness/callgrind_*' cluster/testdata/twin '*/bench_twin_test.go' cluster/bench_manage_test.go" \
		txn/bench_transactions_test.go query/{bench,bench_load}_test.go query/internal/costs/{cluster,disk,network,schema}_test.go
}

# released_source VERSION prints a directory with the files of a release, which must not be changed.
released_source() {
	local commit kept work
	commit=$(released_commit "$1") || return
	kept=$ci_cache/released-$commit
	if [ ! -d "$kept/source" ]; then
		mkdir -p "$kept" && work=$(mktemp -d "$kept/unpack.XXXXXX") && mkdir "$work/source" || return
		# Renamed when complete. The rename fails if a concurrent script was first.
		git archive "$commit" | tar -x -C "$work/source" && mv "$work/source" "$kept/" 2>/dev/null
		rm -rf "$work"
		[ -d "$kept/source" ] || return
	fi
	printf '%s\n' "$kept/source"
}

# budget_reasons FILE prints arguments for gate, one on each line, that accept a rise of a wire mix's counter if the
# budget of the same statements, nodes and counter has a reason.
budget_reasons() {
	awk 'BEGIN {
		mix["select-by-key"] = "select-only"; mix["tpcb-like"] = "tpcb-like"
		benchmark["nodes=1"] = "Wire/mix"; benchmark["nodes=3"] = "Twin/of"
		units["allocs"] = "mallocs/op"; units["syncs"] = "fsyncs/op"; units["messages"] = "msgs/op virtual-ns/op"
	}
	!/^#/ && NF > 4 && $3 > $4 {
		parts = split($1, path, "/")
		reason = $5
		for (i = 6; i <= NF; i++) reason = reason " " $i
		if (!(path[1] in mix) || !($2 in units)) next
		n = split(units[$2], unit, " ")
		for (i = 1; i <= n; i++) printf "--accept=%s=%s/* %s %s\n", benchmark[path[parts - 1]], mix[path[1]], unit[i], reason
	}' "$1"
}

# image_version prints the version of the image that the Kubernetes manifest names, which the next release must have.
image_version() {
	sed -n 's|^ *image: .*:\(.*\)|\1|p' harness/cmd/phantom/deploy/kubernetes.yaml | sort -u
}

# packages_with PATTERN prints the packages whose tests have a line that matches. go test would link the others too, which are most.
packages_with() {
	local package dir
	go list -find -f '{{.ImportPath}} {{.Dir}}' ./... | while read -r package dir; do
		if grep -qs "$1" "$dir"/*_test.go; then printf '%s\n' "$package"; fi
	done
}

# bench_pattern prints a pattern for -bench that selects the benchmarks on its input, whose lines have a package and a name.
bench_pattern() {
	awk '{ gsub("/", "$/^", $2); print "^Benchmark" $2 "$" }' | sort -u | paste -s -d '|' -
}

# fetch_trend REMOTE updates the branch trend. It fails if it cannot determine whether the branch exists: without it
# the history would start over.
fetch_trend() {
	local found=0
	git ls-remote --exit-code --heads "$1" trend >/dev/null || found=$?
	case $found in
	0) git fetch --quiet "$1" trend:trend ;;
	2) printf 'there is no branch trend yet\n' ;;
	*) return "$found" ;;
	esac
}
