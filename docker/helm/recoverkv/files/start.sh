#!/bin/sh
# Starts the node of a pod. Only a volume to which prepare.sh has given the initial members helps to create a cluster.
# The node needs that list at every start until the first membership change.
set -eu
members=/data/initial-members

if [ -s $members ]; then
  set -- --set "recoverkv.members=$(cat $members)"
else
  set -- --address "$ADDRESS" --join "$SERVICE"
fi
exec recoverkv node --config /etc/recoverkv/node.conf "$@"
