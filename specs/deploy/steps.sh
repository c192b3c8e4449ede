# What the checks have in common.

wait_for() {
  local end=$((SECONDS + ${patience:-90}))
  until "$@"; do [ $SECONDS -lt $end ] || return 1; sleep 0.5; done
}

# Runs the function $2, and then the one that $after_each names.
check() {
  local code
  set +e
  (set -ex; "$2"; "${after_each:-true}") > "$work/log" 2>&1
  code=$?
  set -e
  if [ $code -eq 0 ]; then echo "ok - $1"; return; fi
  tail -n 60 "$work/log" "$work"/{machines/*/var/log/{recoverkv,patroni,kubelet},guest*}.log 2> /dev/null || true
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

# Installs the package $2 as a spare on the machine $1. It gets a replica of team-a, and the only one of team-b.
add_spare_with_spaces() {
  admin "recoverkv space create team-a --quota 256MiB
    recoverkv init ~/cluster node$1@10.0.0.$1 --spare
    scp -r ~/cluster/node$1 artifacts/$2 root@10.0.0.$1:
    ssh root@10.0.0.$1 'sh node$1/install.sh $2'"
  wait_for admin "recoverkv status | grep -i 'node$1.*spare' && recoverkv pool list | grep 'node$1 .* up '"
  admin "recoverkv space create team-b --quota 256MiB --replicas 1 | grep node$1
    recoverkv space move team-a node1 node$1"
}
