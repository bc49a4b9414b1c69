# The servers of .ci/bench/pgbench, which sources this file. Index 0 of each array is PostgreSQL, and 1 is PhantomDB.
# shellcheck shell=bash disable=SC2034,SC2154 # it shares variables with that script
url=() pids=('' '') groups=('' '') replicated=false
data=$dir/data
chmod 755 "$dir"
bin=$(dirname "$(realpath "$(command -v initdb)")")
# PostgreSQL refuses to run as root.
as=()
[ "$(id -u)" != 0 ] || as=(setpriv --reuid=postgres --regid=postgres --clear-groups)

# eventually COMMAND... waits up to a minute until a command succeeds.
eventually() {
	local deadline=$((SECONDS + 60))
	while [ "$SECONDS" -lt "$deadline" ]; do
		if "$@" >"$dir/out" 2>&1; then return; fi
		sleep 0.1
	done
	echo "no success in a minute: $1" >&2
	return 1
}

# launch INDEX NAME COMMAND... starts a process of a server, in its control group if it has one.
launch() {
	local group=${groups[$1]}
	(cd / && { [ -z "$group" ] || echo "$BASHPID" >"$group/cgroup.procs"; } && exec "${@:3}") >"$data/$2.log" 2>&1 &
	pids[$1]+=" $!"
}

# postgres_server NAME PORT ARGUMENT... starts a server on the data directory NAME, and waits for it.
postgres_server() {
	launch 0 "$1" "${as[@]}" "$bin/postgres" -D "$data/$1" -p "$2" -c listen_addresses=127.0.0.1 -c unix_socket_directories= \
		-c cluster_name="$1" -c max_connections=$((many + 20)) "${@:3}"
	eventually psql "postgres://postgres@127.0.0.1:$2/postgres" -Xc 'select 1'
}

# primary ARGUMENT... creates and starts PostgreSQL. It compares strings by their bytes, as PhantomDB does.
primary() {
	url[0]=postgres://postgres@127.0.0.1:$((port + 30))/postgres
	(cd / && "${as[@]}" "$bin/initdb" -D "$data/primary" -U postgres -A trust -E UTF8 --locale=C --no-sync >"$dir/out" 2>&1) &&
		postgres_server primary $((port + 30)) "$@"
}

# standby NAME PORT starts a standby of the primary.
standby() {
	(cd / && "${as[@]}" "$bin/pg_basebackup" -d "${url[0]}" -D "$data/$1" -R -c fast -C -S "$1") && postgres_server "$@"
}

# node NUMBER ARGUMENT... starts a node of PhantomDB. Clients connect to node 0.
node() {
	local first=$((port + 5 * $1))
	url[1]=postgres://postgres@127.0.0.1:$((port + 1))/postgres
	launch 1 "node$1" "$phantom" serve --data "$data/node$1" --listen "127.0.0.1:$first" --sql "127.0.0.1:$((first + 1))" \
		--http "127.0.0.1:$((first + 2))" --drain 1s "${@:2}"
}

start_one() {
	url[0]=$given_url
	node 0
	[ -n "$given_url" ] || primary
}

# A commit waits for two of three copies on both sides.
start_three() {
	replicated=true
	node 0 --new --join "127.0.0.1:$port"
	node 1 --join "127.0.0.1:$port"
	node 2 --join "127.0.0.1:$port"
	primary -c 'synchronous_standby_names=any 1 (standby1, standby2)' && standby standby1 $((port + 31)) && standby standby2 $((port + 32))
}

# Each server has a control group, whose limit includes the page cache. Its settings are those for a machine of that size.
start_limited() {
	local parent=${CGROUP:-} file=memory.max i applied="each server ran in a control group of $memory MiB, which includes its page cache"
	[ -n "$parent" ] || parent=$(awk -F: '$2 == "memory" { v1 = "/memory" $3 } $2 == "" { v2 = $3 } END { print "/sys/fs/cgroup" (v1 ? v1 : v2) }' /proc/self/cgroup)
	[ ! -e "$parent/memory.limit_in_bytes" ] || file=memory.limit_in_bytes
	for i in 0 1; do
		groups[i]=$(mktemp -d "$parent/pgbench.XXXXXX") && echo $((memory << 20)) >"${groups[i]}/$file" && continue
		remove_groups
		applied="**the page cache was not limited**, because no control group with a memory limit can be created in $parent"
		break
	done
	limit_note="At scale $size, $applied. \`shared_buffers\` was $((memory / 4)) MiB, and \`--memory\` $((memory / 2)) MiB."
	node 0 --memory "$((memory / 2))MiB"
	primary -c "shared_buffers=$((memory / 4))MB" -c "effective_cache_size=$((memory * 3 / 4))MB"
}

remove_groups() {
	local group
	for group in "${groups[@]}"; do [ -z "$group" ] || eventually rmdir "$group" || true; done
	groups=('' '')
}

# start SERVERS starts the servers one, three or limited, and waits for them.
start() {
	mkdir "$data" && { [ ${#as[@]} = 0 ] || chown postgres "$data"; } && "start_$1" && eventually psql "${url[1]}" -Xc 'select 1' &&
		version="PostgreSQL $(psql "${url[0]}" -XAtc 'show server_version' | cut -d' ' -f1)"
}

# has_all_copies succeeds if both standbys count for the quorum, and all nodes have as many replicas.
has_all_copies() {
	local i
	$replicated || return 0
	[ "$(psql "${url[0]}" -XAtc "select count(*) from pg_stat_replication where sync_state = 'quorum'")" = 2 ] &&
		for i in 2 7 12; do curl -fsS --noproxy '*' "http://127.0.0.1:$((port + i))/metrics" | grep '^phantomdb_replicas '; done | uniq -c | grep -q '^ *3 '
}

# cpu_micros INDEX prints the CPU time that the processes of a server and their children have used.
cpu_micros() {
	cat /proc/[0-9]*/stat 2>/dev/null | sed 's/ (.*) / /' | awk -v pids="${pids[$1]} " -v hz="$(getconf CLK_TCK)" '
		index(pids, " " $1 " ") || index(pids, " " $3 " ") { t += $13 + $14 + $15 + $16 } END { printf "%.0f\n", t * 1e6 / hz }' || true
}

mib() { du -sm "$data/$1" 2>/dev/null | cut -f1; }

# stop ends the servers, and removes their data.
stop() {
	[ -z "${limit_note:-}" ] || notes+="$limit_note The tables took $(mib primary/base) MiB of disk in PostgreSQL, and $(mib node0/stores) MiB in PhantomDB."$'\n'
	# shellcheck disable=SC2048,SC2086 # lists of numbers. SIGQUIT ends PostgreSQL without a checkpoint
	{ kill -QUIT ${pids[0]} || true; kill -KILL ${pids[1]} || true; [ -z "${pids[0]}${pids[1]}" ] || wait ${pids[*]} || true; } 2>/dev/null
	remove_groups
	rm -rf "$data"
	pids=('' '') replicated=false limit_note=''
}
