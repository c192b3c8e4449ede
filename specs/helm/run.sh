#!/usr/bin/env bash
# Builds this program and release 0.7.0, and runs check.py. It installs Helm and Kubernetes if they are missing.
set -euo pipefail
cd "$(dirname "$0")/../.."
cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/recoverkv
tools=$cache/helm-4-kubernetes-1.34
PATH=$PATH:$tools/bin:$cache/seaweedfs/bin
fail() { echo "cannot check the Helm chart: $1" >&2; exit 2; }

[ "$(id -u)" -eq 0 ] || fail "its network namespaces need root"
if ! type -P helm kubectl kube-apiserver kube-controller-manager > /dev/null; then
  type -P micromamba > /dev/null || fail "helm or Kubernetes is missing, and so is micromamba, which would install them"
  micromamba create -y -q -p "$tools" -c conda-forge kubernetes-helm=4 kubernetes-client=1.34 kubernetes-server=1.34
fi
type -P weed > /dev/null || micromamba create -y -q -p "$cache/seaweedfs" -c conda-forge seaweedfs
type -P etcd ip openssl curl > /dev/null \
  || { apt-get update -qq && apt-get install -y -qq etcd-server iproute2 openssl curl; }
if [ ! -d "$cache/release-0.7.0" ]; then
  mkdir -p "$cache"
  source=$(mktemp -d)
  git archive 09bb9e49 | tar -xC "$source"
  .ci/build "$source/RecoverKV.Host" -c Release -v quiet -p:RunAnalyzers=false -o "$cache/release-0.7.0.$$"
  mv "$cache/release-0.7.0.$$" "$cache/release-0.7.0"
  rm -rf "$source"
fi
.ci/build specs/RecoverKV.Chaos -c Release -v quiet
specs/helm/check.py "${RECOVERKV_SPEC_NATIVE:-RecoverKV.Host/bin/Release/net10.0/recoverkv}" "$@"
