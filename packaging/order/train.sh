#!/usr/bin/env bash
# Rewrites the native program's order file from a training run. It needs linux-x64, gcc, binutils, procps and etcdctl.
# Usage: packaging/order/train.sh [DIR]    (DIR has a native program and its symbols; without it, one is built)
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null || true; wait; rm -rf "$work"' EXIT
program=${1:-$work/program}
[ $# -gt 0 ] || "$here/../publish.sh" "$program"
port=${PORT:-23400}
export LC_ALL=C ETCDCTL_API=3 ORDER_DIRECTORY=$work RECOVERKV_CONTACT=127.0.0.1:$port

gcc -O2 -shared -fPIC -o "$work/trace.so" "$here/trace.c"
objdump -t "$program/recoverkv.dbg" | awk '/ F __managedcode\t/ { print $1, $NF }' | sort > "$work/symbols"
cut -d' ' -f1 "$work/symbols" | uniq > "$work/methods"

requests() {
  for node in 0 1 2; do
    etcdctl --endpoints "127.0.0.1:$((port + 100 + node))" put "key/$1" "$(printf '%100s' "$1")"
    etcdctl --endpoints "127.0.0.1:$((port + 100 + node))" get "key/$1"
  done
  LD_PRELOAD=$work/trace.so "$program/recoverkv" put "key/$1" value
  LD_PRELOAD=$work/trace.so "$program/recoverkv" get "key/$1"
} > "$work/requests.log" 2>&1
next_phase() { pkill -USR2 -P "$cluster"; }

LD_PRELOAD=$work/trace.so "$program/recoverkv" up --data "$work/data" --port "$port" --etcd-port $((port + 100)) \
  > "$work/up.log" 2>&1 &
cluster=$!
for try in {1..10}; do
  requests 0 && break
  [ "$try" -lt 10 ] || { cat "$work/up.log" "$work/requests.log" >&2; exit 1; }
  sleep 1
done
sleep 5
next_phase
for i in {1..20}; do requests "$i"; done
sleep 5
next_phase
sleep 20

# The methods of an idle node come first, then those of requests, then those of the start and of the commands.
for trace in "$work"/*.trace; do
  od -An -v -w8 -tx8 "$trace" | awk '/^ 0+$/ { phase++; next } { print phase, $1 }'
done | sort -s -k1,1nr | awk '
  NR == FNR { if (!($1 in name)) name[$1] = $2; next }
  !seen[$2]++ { print name[$2] }' "$work/symbols" - > "$work/order"
cp "$work/order" "$here/../../RecoverKV.Host/Native/methods.order"
echo "The order file lists $(wc -l < "$work/order") methods."
