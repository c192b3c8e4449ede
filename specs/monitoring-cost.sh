#!/usr/bin/env bash
# Measures what metrics cost under load.
#   specs/monitoring-cost.sh PROGRAM scrape [RUNS]   alternating runs with and without a scrape every second
# PROGRAM is a published `recoverkv`. Needs Linux, curl and python3. Uses ports 25100 to 25399.
set -euo pipefail
program=$1 mode=$2 runs=${3:-5}
work=$(mktemp -d)
pids=()

trap 'kill $(jobs -p) 2> /dev/null; wait; rm -rf "$work"' EXIT

# start PORT SETTINGS: three nodes at PORT+1 to PORT+3. In SETTINGS, @HTTP and @ETCD stand for a node's other ports.
start() {
  local port=$1 i
  mkdir "$work/$port"
  for i in 1 2 3; do
    local http=$((port + 10 + i)) etcd=$((port + 20 + i))
    local settings=${2//@HTTP/$http}
    cat > "$work/$port/$i.conf" <<END
recoverkv {
  node = n$i
  members = ["n1@127.0.0.1:$((port + 1))", "n2@127.0.0.1:$((port + 2))", "n3@127.0.0.1:$((port + 3))"]
  secret = "only for this measurement"
  data = "$work/$port/$i"
  ${settings//@ETCD/$etcd}
}
END
    "$program" node --config "$work/$port/$i.conf" 2> "$work/$port/$i.log" &
    pids+=($!)
  done
  "$program" put ready yes --contact "127.0.0.1:$((port + 1))" --timeout 60 > /dev/null 2>&1
}

# load PORT SHARE_OF_READS WARMUP REPORT
load() {
  "$program" bench mixed --callers 256 --reads "$2" --distribution uniform --keys 20000 --warmup "$3" --duration 8 \
    --contact "127.0.0.1:$(($1 + 1))" --json "$work/$4.json" > /dev/null
}

scrape() {
  local run name operation
  local -A ports=([without]=25100 [with]=25200) reads=([puts]=0 [gets]=1)
  start 25100 ''
  start 25200 'http { enabled = on, port = @HTTP }'
  for name in without with; do load "${ports[$name]}" 0.5 15 warmup; done
  for run in $(seq "$runs"); do
    for operation in puts gets; do
      for name in $([ $((run % 2)) -eq 1 ] && echo without with || echo with without); do
        while [ "$name" = with ] && sleep 1; do curl -sf 'http://127.0.0.1:2521[1-3]/metrics' > /dev/null; done &
        local scraper=$!
        load "${ports[$name]}" "${reads[$operation]}" 3 "$operation.$name.$run"
        kill "$scraper" 2> /dev/null || true
      done
    done
  done
  python3 - "$work" "$runs" <<'END'
import json, statistics, sys
work, runs = sys.argv[1], range(1, int(sys.argv[2]) + 1)
def rate(operation, name, run):
    return max(figures["perSecond"] for figures in json.load(open(f"{work}/{operation}.{name}.{run}.json"))["operations"])
for operation in "puts", "gets":
    rates = {name: [rate(operation, name, run) for run in runs] for name in ("without", "with")}
    rates["ratio"] = [a / b for a, b in zip(rates["with"], rates["without"])]
    for name, values in rates.items():
        print(f"{operation} {name}: {statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})")
END
}

case $mode in
  scrape) "$mode" ;;
  *) echo "expected scrape, got \"$mode\"" >&2; exit 2 ;;
esac
