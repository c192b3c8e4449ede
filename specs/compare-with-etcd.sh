#!/usr/bin/env bash
# Measures the headline figures of docs/reference/performance.md: RecoverKV as it is released, and etcd, in alternating runs.
# Usage: specs/compare-with-etcd.sh [--runs 5] [--results docs/reference/performance.md]
#        specs/compare-with-etcd.sh api [-runs 3] [-duration 4s] [-loads puts-16,watches] [-other PROGRAM]
# The second form drives both stores through etcd's API.
# Needs Debian's etcd and its Go client: apt-get install etcd-server golang-go golang-etcd-server-dev
set -euo pipefail
specs=$(cd "$(dirname "$0")" && pwd)
if ! command -v etcd > /dev/null || ! command -v go > /dev/null || [ ! -d /usr/share/gocode/src/go.etcd.io/etcd ]; then
  echo "etcd or its Go client is missing: apt-get install etcd-server golang-go golang-etcd-server-dev" >&2
  exit 2
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

(cd "$specs/etcd-bench" && GO111MODULE=off GOPATH=/usr/share/gocode go build -o "$work/etcd-bench")
rid=$(dotnet msbuild "$specs/../RecoverKV.Host" -getProperty:NETCoreSdkPortableRuntimeIdentifier)
dotnet publish "$specs/../RecoverKV.Host" -c Release -r "$rid" --self-contained -o "$work/bin" -v quiet
if [ "${1:-}" = api ]; then
  "$work/etcd-bench" -recoverkv "$work/bin/recoverkv" "${@:2}"
  exit
fi
dotnet run --project "$specs/RecoverKV.Chaos" -c Release -- \
  figures --program "$work/bin/recoverkv" --etcd-bench "$work/etcd-bench" "$@"
