# Makes the members match REPLICAS. It runs before Kubernetes creates or deletes pods, and if it fails then, no pod
# changes. It runs again afterwards, for a cluster that was down.
set -eu
fail() { echo "$*" >&2; exit 1; }

# Argo CD runs this hook before its first sync too.
if ! error=$(get_stateful_set 2>&1 > /dev/null); then
  case $error in *"error: 404"*) exit 0 ;; *) fail "cannot read the StatefulSet through $server: $error" ;; esac
fi

# The Secret does not exist yet if the user has provided the shared secret until now.
if ! error=$({ keep_shared_secret || keep_shared_secret; } 2>&1); then
  case $error in *"error: 404"*) ;; *) fail "cannot update the Secret $SHARED_SECRET: $error" ;; esac
fi

if ! list=$(recoverkv member list --timeout 20); then
  stateful_set=$(get_stateful_set)
  pods=$(printf %s "$stateful_set" | grep -o '"replicas":[0-9]*' | head -n 1 | cut -d: -f2)
  if is_any_pod_ready; then
    # Nodes with and without TLS cannot reach each other, so a rolling update would stop at its first pod.
    case $stateful_set in *'"name":"RECOVERKV_CACERT"'*) running=on ;; *) running=off ;; esac
    [ "$TLS" = $running ] || fail "TLS is $running in the running cluster, and an upgrade cannot switch it $TLS." \
      "Correct the values, or uninstall the release, which keeps its volumes, and install it again."
    [ "$REPLICAS" -ge "$pods" ] || fail "cannot scale down, because this job cannot reach the pods that are ready"
  elif [ "$(field currentRevision "$stateful_set")" != "$(field updateRevision "$stateful_set")" ]; then
    # The last change has not finished, and this one may undo it. Kubernetes begins with the last pod, and only if it
    # is outdated then. That pod replaces the others (see prepare.sh).
    replace_if_outdated $((REPLICAS - 1))
  elif [ $((2 * REPLICAS)) -le "$pods" ]; then
    fail "the cluster is down, and $REPLICAS of its $pods pods are no majority; repair it with replicaCount=$pods first"
  fi
  echo "the cluster does not respond, so its members stay as they are"
  exit 0
fi
is_listed() { echo "$list" | grep -q "^node$1 "; }

# The key spaces move off all leaving pods in one step, so that a refusal changes nothing.
is_leaving() {
  case $1 in node*) [ "${1#node}" -ge "$REPLICAS" ] ;; *) [ "${1#spare}" -ge "$SPARES" ] ;; esac
}
leaving_among() { grep -oE '(node|spare)[0-9]+' | sort -u | while read -r n; do ! is_leaving "$n" || echo "$n"; done; }
leaving_in_json() { grep -o '"node":"[^"]*"' | leaving_among; }
# Empty pods are named too, or they would get the replicas.
# shellcheck disable=SC2046
vacate() { recoverkv pool vacate $(recoverkv pool list --json --timeout 20 | leaving_in_json) --timeout 60; }
if spaces=$(recoverkv space list --json --timeout 20 2>&1); then
  # A spare that is already stopping may leave the pool between the two commands.
  [ -z "$(echo "$spaces" | leaving_in_json)" ] || vacate || vacate
elif [ -n "$(recoverkv status --timeout 20 | grep -o '^spare[0-9]* ' | leaving_among)" ]; then
  # For members, `member remove` makes the check too.
  fail "cannot check the key spaces on the spares: $spaces"
fi

# Removing a working member may be refused until one that is down has been removed.
refused=
for i in $(seq 8 -1 "$REPLICAS"); do
  if is_listed "$i"; then recoverkv member remove "node$i" --timeout 60 || refused="$refused $i"; fi
done
for i in $refused; do recoverkv member remove "node$i" --timeout 60; done

# A pod with an empty volume would add itself, but one with the volume of a removed member does not. The cluster refuses
# the second of two concurrent changes, so a request that meets a pod's own is repeated.
add() { recoverkv member add "node$1" "$STATEFUL_SET-$1.$PEER_DOMAIN:4051" --timeout 60; }
for i in $(seq 0 $((REPLICAS - 1))); do
  is_listed "$i" || add "$i" || add "$i"
done
