#!/usr/bin/env bash
# Builds and runs specs/etcd-bench, the comparison of docs/reference/performance.md. -help lists its options.
set -euo pipefail
RECOVERKV_CHECKOUT=$(cd "$(dirname "$0")/.." && pwd)
export RECOVERKV_CHECKOUT GO111MODULE=off GOPATH=/usr/share/gocode
if ! command -v go > /dev/null || [ ! -d "$GOPATH/src/go.etcd.io/etcd/clientv3" ]; then
  echo "Go or etcd's client is missing. On Debian 12: apt-get install golang-go golang-etcd-server-dev" >&2
  exit 2
fi
(cd "$RECOVERKV_CHECKOUT/specs/etcd-bench" && go build -o bin/etcd-bench)
exec "$RECOVERKV_CHECKOUT/specs/etcd-bench/bin/etcd-bench" "$@"
