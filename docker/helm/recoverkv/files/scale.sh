#!/bin/sh
# Makes the members match REPLICAS before Kubernetes creates or deletes pods. If it fails, Helm changes no pod.
set -eu
host() { echo "$STATEFUL_SET-$1.$PEER_DOMAIN"; }

if ! list=$(recoverkv member list --timeout 20); then
  # An upgrade must be able to repair a cluster that is down, but not to delete the pods of its members.
  # A rollback has the CURRENT_REPLICAS of its own revision, so the names of the pods are looked up as well.
  for i in $(seq "$REPLICAS" 8); do
    if [ "$i" -lt "$CURRENT_REPLICAS" ] || getent hosts "$(host "$i")" > /dev/null; then
      echo "cannot scale down to $REPLICAS while the cluster does not respond" >&2
      exit 1
    fi
  done
  echo "the cluster does not respond, so its members stay as they are"
  exit 0
fi
is_listed() { echo "$list" | grep -q "^node$1 "; }

# Removing a working member may be refused until one that is down has been removed.
refused=
for i in $(seq 8 -1 "$REPLICAS"); do
  if is_listed "$i"; then recoverkv member remove "node$i" --timeout 60 || refused="$refused $i"; fi
done
for i in $refused; do recoverkv member remove "node$i" --timeout 60; done

# A pod with an empty volume would add itself, but one with the volume of a removed member does not.
for i in $(seq 0 $((REPLICAS - 1))); do
  is_listed "$i" || recoverkv member add "node$i" "$(host "$i"):4051" --timeout 60
done
