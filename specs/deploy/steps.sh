# What the checks have in common.

wait_for() {
  local end=$((SECONDS + 90))
  until "$@"; do [ $SECONDS -lt $end ] || return 1; sleep 0.5; done
}

check() {
  local code
  set +e
  (set -ex; "$2") > "$work/log" 2>&1
  code=$?
  set -e
  if [ $code -eq 0 ]; then echo "ok - $1"; return; fi
  tail -n 60 "$work/log" "$work"/machines/*/var/log/recoverkv.log || true
  echo "not ok - $1"
  exit 1
}

admin() { on 100 "set -eo pipefail; cd '$checkout'; $*"; }

# The commands under the heading $1 of the page $2 (default: deploy): all, or only the block number $3.
commands() {
  awk -v heading="## $1" -v block="${3:-0}" '
    /^## / {mine = ($0 == heading); n = 0}
    /^```/ {code = ($0 == "```sh"); n += code; next}
    mine && code && (!block || n == block)' "$checkout/docs/operate/${2:-deploy}.md" | grep .
}

alive() { [ "$(admin recoverkv status | grep -cw ALIVE)" -eq "$1" ]; }
