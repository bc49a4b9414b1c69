# shellcheck shell=bash
# What .ci/sql/regress, .ci/sql/isolation and .ci/sql/suites share: Debian's sources, and PostgreSQL 15 and nodes, which end with the script.
# The script sets artifacts first.

mkdir -p "${artifacts:?}"
work=$(mktemp -d)
started=()
# stop ends the servers that run.
stop() {
	for pid in "${started[@]}"; do kill "$pid" 2>/dev/null || true; done
	for pid in "${started[@]}"; do wait "$pid" || true; done
	started=()
}
trap 'stop; rm -rf "$work"' EXIT

# until_ready URL waits until a server answers.
until_ready() {
	for _ in $(seq 300); do
		if psql "$1" -XAtqc 'select 1' >/dev/null 2>&1; then return; fi
		sleep 0.1
	done
	echo "no answer at $1" >&2
	return 1
}

# download_source RELEASE PACKAGE downloads a source package of a Debian release to $work. It leaves apt's own lists alone.
download_source() {
	local apt=(-q -o "Dir::Etc::SourceList=$work/sources.list" -o "Dir::Etc::SourceParts=$work/parts" -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache")
	mkdir -p "$work/parts" "$work/lists/partial" "$work/cache"
	apt-get indextargets --format "deb-src \$(REPO_URI) $1 main" 'Label: Debian' | sort -u >"$work/sources.list"
	[ -s "$work/sources.list" ] || { echo "${0##*/}: apt knows no mirror of Debian: run this on Debian, after apt-get update" >&2; return 1; }
	apt-get "${apt[@]}" update
	(cd "$work" && apt-get "${apt[@]}" source --download-only "$2")
}

# fetch_source DIRECTORY... unpacks directories of PostgreSQL's source in $artifacts/source.
fetch_source() {
	download_source bookworm postgresql-15
	mkdir -p "$artifacts/source"
	tar -xf "$work"/postgresql-15_*.orig.tar.bz2 -C "$artifacts/source" --strip-components 1 --wildcards "${@/#/*/}"
}

# start_postgres PORT starts a PostgreSQL of its own, which runs as another user if this one is root.
start_postgres() {
	local as=() bin=/usr/lib/postgresql/15/bin
	[ -x "$bin/initdb" ] || bin=$(dirname "$(command -v initdb)")
	"$bin/postgres" --version | grep -q ') 15\.' || { echo "${0##*/}: $bin/postgres: expected PostgreSQL 15" >&2; return 1; }
	if [ "$(id -u)" = 0 ]; then
		as=(setpriv --reuid=postgres --regid=postgres --clear-groups)
		chmod 755 "$work"
		mkdir "$work/postgres" && chown postgres "$work/postgres"
	fi
	"${as[@]}" "$bin/initdb" -D "$work/postgres" -U postgres -A trust -E UTF8 --lc-collate=C --lc-ctype=C.UTF-8 --no-locale --no-sync >/dev/null
	"${as[@]}" "$bin/postgres" -D "$work/postgres" -p "$1" -c listen_addresses=127.0.0.1 -c unix_socket_directories= \
		-c fsync=off -c timezone=UTC >"$artifacts/postgres.log" 2>&1 &
	started+=($!)
	until_ready "postgres://postgres@127.0.0.1:$1/postgres"
}

# start_node PORT DATABASE [FLAG...] starts PHANTOM, or else a build of this tree, on three ports. The second is that of SQL.
start_node() {
	[ -n "${PHANTOM:-}" ] || [ -x "$work/phantom" ] || go build -o "$work/phantom" ./harness/cmd/phantom
	"${PHANTOM:-$work/phantom}" serve --data "$work/data$1" --listen "127.0.0.1:$1" --sql "127.0.0.1:$(($1 + 1))" \
		--http "127.0.0.1:$(($1 + 2))" --drain 1s "${@:3}" >"$artifacts/node$1.log" 2>&1 &
	started+=($!)
	until_ready "postgres://postgres@127.0.0.1:$(($1 + 1))/$2"
}
