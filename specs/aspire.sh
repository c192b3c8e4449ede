#!/usr/bin/env bash
# Runs the sample's AppHost, which must be built, in a network namespace that has only loopback. It needs root.
# Usage: specs/aspire.sh PROGRAM
set -euo pipefail
# The namespace of process ids ends whatever a failed run leaves behind.
[ $$ -eq 1 ] || exec unshare --net --pid --fork --kill-child --mount-proc "$0" "$@"
ip link set lo up
# Aspire gets only these two programs, so that it finds no Docker.
programs=$(mktemp -d)
trap 'rm -rf "$programs"' EXIT
ln -s "$(realpath "${1:?expected the path of recoverkv}")" "$(realpath "$(type -P dotnet)")" "$programs"
unset RECOVERKV_CONTACT {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
export RECOVERKV_PROFILE=none DOTNET_CLI_TELEMETRY_OPTOUT=1
cd "$(dirname "$0")/.."

# eventually DESCRIPTION COMMAND...
eventually() {
  local end=$((SECONDS + 120))
  until "${@:2}" > /dev/null; do
    [ $SECONDS -lt $end ] || { echo "not ok - $1"; ps -ef; ss -ltnp; exit 1; }
    sleep 1
  done
  echo "ok - $1"
}

get() { curl -fsL --max-time 5 "$1"; }
shows() { [ "$(get "http://localhost:5080/$1" | jq "$2")" = true ]; }
both_greet() {
  local url greetings=
  for url in $(get http://localhost:5080/instances | jq -r '.items[].urls[0]'); do greetings+=$(get "$url"); done
  [ "$greetings" = "$1$1" ]
}
only_loopback() { ! ss -Hltn | awk '{print $4}' | grep -vE '^(127\.|\[::1\]|\[::ffff:127\.)'; }
all_ended() { ! ps -eo comm= | grep -E 'recoverkv|Fleet|dotnet|dcp|Aspire'; }

# The data of an earlier run stays, so each check looks for something new.
began=$(date -u +%FT%T)
PATH=$programs dotnet run --project docs/samples/Fleet.AppHost --no-build &
host=$!
eventually "two instances are listed" shows instances '.isCurrent and (.items | length) == 2'
eventually "the leader reports them" shows reports ".items.latest | .instances == 2 and .at > \"$began\""
"$programs/recoverkv" put fleet/settings/Site/Greeting "$began"
eventually "a changed setting reaches both" both_greet "$began"
eventually "the dashboard responds" get http://localhost:15080
eventually "the console responds" get http://localhost:14061
eventually "everything listens on loopback" only_loopback
kill "$host"
eventually "all processes end with the AppHost" all_ended
