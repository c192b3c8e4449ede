#!/usr/bin/env bash
# Runs the commands of docs/three-nodes.md in the current directory, which must be a clone without `data`.
# The page's ports are fixed, so all but the build runs in a network namespace.
# Usage: three-nodes.sh [--built]    --built skips the page's build commands.
set -u
page=docs/three-nodes.md
fail() { tail -n 20 ./*.log; echo "not ok - three nodes: $1"; exit 1; }
blocks() { awk -v kind="\`\`\`$1" '/^```/ {inside = ($0 == kind); next} inside' "$page"; }
line() { blocks sh | grep -F -- "$1"; }

if [ "${1-}" != --isolated ]; then
  [ "${1-}" = --built ] || bash -ec "$(line 'dotnet build')" > build.log 2>&1 || fail "the build has failed"
  exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc bash "$0" --isolated
fi
ip link set lo up

within() {
  local end=$((SECONDS + 120))
  until eval "$2"; do [ $SECONDS -lt $end ] || fail "expected that $1"; sleep 0.2; done
}
start() { : > "node$1.log"; eval "$(line "local-node$1.conf")" >> "node$1.log" 2>&1 & }
writes() { grep -c '^counter' writer.log; }
goes_on() { local goal=$(($(writes) + 10)); within "the sample writes" '[ "$(writes)" -ge $goal ]'; }

for n in 1 2 3; do start $n; done
for n in 1 2 3; do within "node$n is in sync" "grep -q 'is in sync' node$n.log"; done
: > writer.log
eval "$(line 'run --project docs/samples')" >> writer.log 2>&1 &
goes_on

# The sample writes through the sequencer.
n=$(sed -n 's/.*serves as a follower of node\([1-3]\).*/\1/p' node?.log | tail -n 1)
kill -9 "$(sed -n 's/.*(process \([0-9]*\)).*/\1/p' "node$n.log")" || fail "node$n did not log its process id"
goes_on

start "$n"
within "node$n is in sync again" "grep -q 'is in sync' node$n.log"
events() { grep -oE '\[(1007|31[0-9]{2}) \w+\]$' | uniq; }
[ "$(events < "node$n.log")" = "$(blocks text | events)" ] || fail "node$n did not log the events of the page"
replayed=$(sed -n 's/.*replayed [1-9].*its log reaches uid \([0-9]*\).*/\1/p' "node$n.log")
grep -qE "gap of uids $((replayed + 1)) to [0-9]+ with entries from node[^$n]" "node$n.log" \
  || fail "the gap does not begin where the journal ends"
goes_on

within "all nodes are ALIVE" '[ "$(eval "$(line "-- status")" | grep -c ALIVE)" = 3 ]'
written=$(writes)
[ "$(eval "$(line '-- get')")" -ge "$written" ] || fail "the counter is below $written"
awk '/^counter/ && ($3 != ++n || $6 + 0 <= uid) {exit 1} /^counter/ {uid = $6 + 0}' writer.log \
  || fail "the sample skipped or repeated a write"
echo "ok - three nodes take $written writes, and node$n recovers"
