#!/usr/bin/env bash
# Measures what metrics cost under load, and the CPU time of idle nodes beside idle members of etcd.
#   specs/monitoring-cost.sh PROGRAM scrape [RUNS]   alternating runs with and without a scrape every second
#   specs/monitoring-cost.sh PROGRAM idle [RUNS]     windows of 30 s, all clusters at the same time
# PROGRAM is a published `recoverkv`. Needs Linux, curl and python3; `idle` also needs etcd. Uses ports 25100 to 25399.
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

idle() {
  local i peers=e1=http://127.0.0.1:25311,e2=http://127.0.0.1:25312,e3=http://127.0.0.1:25313
  start 25100 ''
  start 25200 'http { enabled = on, port = @HTTP, console = read-only }
    etcd { enabled = on, port = @ETCD }'
  for i in 1 2 3; do
    etcd --name e$i --data-dir "$work/etcd$i" --initial-cluster $peers \
      --listen-client-urls http://127.0.0.1:2530$i --advertise-client-urls http://127.0.0.1:2530$i \
      --listen-peer-urls http://127.0.0.1:2531$i --initial-advertise-peer-urls http://127.0.0.1:2531$i 2> /dev/null &
    pids+=($!)
  done
  # The JIT recompiles what runs often in the first minutes.
  sleep 180
  python3 - "$runs" "${pids[@]}" <<'END'
import ctypes, statistics, sys, time
def cpu(pid):
    clock = ctypes.c_int()
    ctypes.CDLL(None).clock_getcpuclockid(int(pid), ctypes.byref(clock))
    return time.clock_gettime(clock.value)
pids, windows = sys.argv[2:], []
for _ in range(int(sys.argv[1])):
    before = [cpu(pid) for pid in pids]
    time.sleep(30)
    windows.append([(cpu(pid) - start) / 30 * 100 for pid, start in zip(pids, before)])
for i, name in enumerate(["default settings", "metrics, console and etcd's API", "etcd"]):
    means = [statistics.mean(window[3 * i:3 * i + 3]) for window in windows]
    print(f"{name}: {statistics.median(means):.2f} % of a core per node ({min(means):.2f} to {max(means):.2f})")
END
}

case $mode in
  scrape | idle) "$mode" ;;
  *) echo "expected scrape or idle, got \"$mode\"" >&2; exit 2 ;;
esac
