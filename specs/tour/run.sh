#!/usr/bin/env bash
# Runs docs/tour.md in bash or zsh, on the C# files of the current directory, with the `recoverkv` on the path.
# A command must exit with 0 unless its comment says `exit code N`, and must print the text that its comment quotes.
# If RECOVERKV_CONTACT names a cluster, the tour starts none.
logs=$(mktemp -d) up=
trap '[ -z "$up" ] || { kill "$up"; wait "$up"; cat "$logs/up"; }; rm -rf "$logs"' EXIT
fail() { echo "not ok - the tour: $1"; exit 1; }

awk '/^## / {tour = /command line/} /^```/ {code = /^```(ba)?sh$/; next} tour && code' \
  "$(dirname "$0")/../../docs/tour.md" > "$logs/lines"
exec 3< "$logs/lines"
read -r line <&3
[ "$line" = 'recoverkv up --fresh' ] || fail "unexpected first command: $line"
if [ -z "${RECOVERKV_CONTACT-}" ]; then
  recoverkv up --fresh > "$logs/up" 2>&1 < /dev/null &
  up=$!
  until grep -qs 'cluster ready' "$logs/up"; do sleep 1; kill -0 "$up" || fail "the cluster did not start"; done
fi

killed=
while read -r line <&3; do
  printf '$ %s\n' "$line"
  eval "$line" > "$logs/output"
  code=$?
  case $line in *'kill -9'*) kill -0 $! && killed=yes ;; esac
  cat "$logs/output"
  expected=$(sed -n 's/.* # exit code \([0-9]\).*/\1/p' <<< "$line")
  [ $code = "${expected:-0}" ] || fail "expected exit code ${expected:-0}, got $code"
  expected=$(sed -n 's/.* # [^"]*"\(.*\)".*/\1/p' <<< "$line")
  [ -z "$expected" ] || grep -qF -- "$expected" "$logs/output" || fail "expected the output: $expected"
done
[ -n "$killed" ] || fail "the sequencer was not killed during the load"
if [ -n "$up" ]; then
  kill "$up"
  wait "$up" || fail "the cluster did not stop gracefully"
  up=
fi
echo "ok - the tour passes on $(uname -sm), with $(grep -c '' after.tsv) keys"
