#!/usr/bin/env bash
# Prints the time and the peak memory of an export, of etcd's restore and start, and of an import, in turn.
# Usage: specs/snapshot-figures.sh PROGRAM KEYS VALUE_BYTES [ROUNDS]    It needs GNU time, and ports 23790 to 23792.
set -euo pipefail
program=$(realpath "$1")
PATH=$("$(dirname "$0")/etcd-3.5.sh"):$PATH
export RECOVERKV_CONTACT=127.0.0.1:23790 ETCDCTL_ENDPOINTS=http://127.0.0.1:23791
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT
cd "$work"

measure() { command time -o time -f "$1: %e s, %M KiB" "${@:2}" > log 2>&1 || { cat log; exit 1; }; cat time; }

# Ends the server that was started last.
stop() {
  awk -v name="$1" '/VmHWM/ { print name ": " $2 " KiB" }' "/proc/$!/status"
  kill $!
  wait $! || true
}

echo "recoverkv { node = a, members = [\"a@$RECOVERKV_CONTACT\"], data = source, quota.memory = 4GiB }" > a.conf
"$program" node --config a.conf > node.log 2>&1 &
value=$(head -c "$3" /dev/zero | tr '\0' v)
seq -f 'key/%012.0f' "$2" | shuf | awk -v value="$value" '{ print "{\"key\":\"" $1 "\",\"value\":\"" value "\"}" }' \
  | "$program" load - --format ndjson --timeout 60
"$program" backup backup.rkv
stop node

for _ in $(seq "${4:-3}"); do
  rm -rf snapshot.db etcd etcd.log imported
  measure export "$program" export --etcd-snapshot snapshot.db --from backup.rkv
  measure "etcd restore" etcdutl snapshot restore snapshot.db --data-dir etcd
  etcd --data-dir etcd --{listen,advertise}-client-urls="$ETCDCTL_ENDPOINTS" --listen-peer-urls http://127.0.0.1:23792 \
    2> etcd.log &
  measure "etcd start" timeout 120 sh -c "until grep -qs 'ready to serve client' etcd.log; do sleep 0.05; done"
  stop etcd
  measure import "$program" restore snapshot.db imported --nodes a
done
wc -c backup.rkv snapshot.db
