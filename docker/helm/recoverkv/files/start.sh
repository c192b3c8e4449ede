#!/bin/sh
# Starts the node of a pod. INITIAL_MEMBERS is set only until the installation has created the cluster. After that, a
# pod with an empty volume can only join, so it never creates a second cluster.
set -eu
members=/data/initial-members

if [ ! -s $members ] && echo "${INITIAL_MEMBERS:-}" | grep -qF "@$ADDRESS\"" \
  && ! recoverkv member list --contact "$SERVICE" --timeout 3 > /dev/null 2>&1; then
  # The node needs this list at every start until the first membership change.
  echo "$INITIAL_MEMBERS" > $members.new
  sync $members.new
  mv $members.new $members
fi

if [ -s $members ]; then
  set -- --set "recoverkv.members=$(cat $members)"
else
  set -- --address "$ADDRESS" --join "$SERVICE"
fi
exec recoverkv node --config /etc/recoverkv/node.conf "$@"
