# The init container of a pod. The node's own container cannot call the Kubernetes API.
set -eu
members=/data/initial-members

read_state() { state=$(api GET "$core/secrets/$STATEFUL_SET-state"); }
has_started() { [ -e /data/identity ]; }

# The first pod records the initial members. A volume that is older than the Secret, as after a reinstallation, already
# belongs to a cluster.
create_state() {
  if [ -s $members ]; then initial=$(cat $members); elif has_started; then initial='[]'; else initial=$MEMBERS; fi
  patch_secret "$STATEFUL_SET-state" "\"members\":\"$(printf %s "$initial" | base64 -w0)\"" \
    "$(field resourceVersion "$state")"
}

# Gives the initial members to the first volume of each of their pods, and to no later one. A cluster is created only
# by all of them together, so there can be no second one.
register() {
  read_state || return
  if [ -z "$(field members "$state")" ]; then
    create_state || echo "another pod may have been first"
    read_state || return
  fi
  initial=$(field members "$state" | base64 -d)
  [ -n "$initial" ] || return
  [ -z "$(field "$NODE" "$state")" ] || return 0
  if [ ! -s $members ] && ! has_started && echo "$initial" | grep -qF "\"$NODE@"; then
    { echo "$initial" > $members.new && sync $members.new && mv $members.new $members && sync /data; } || return
  fi
  patch_secret "$STATEFUL_SET-state" "\"$NODE\":\"$(printf registered | base64)\""
}

# Another pod may be first with the shared secret too. The node of a used volume also starts without the API.
if ! { register && { keep_shared_secret || keep_shared_secret; }; } && ! has_started; then
  echo "a pod with a new volume must update the chart's Secrets, and cannot do so through $server" >&2
  exit 1
fi

# Kubernetes updates the next pod only when this one is ready, which takes a majority. If the old pods cannot run, an
# update or a rollback would wait for ever.
if stateful_set=$(get_stateful_set) && ! is_any_pod_ready; then
  if [ "$REVISION" = "$(field updateRevision "$stateful_set")" ]; then
    for i in $(seq 0 8); do replace_if_outdated "$i"; done
  fi
  echo 0 > /tmp/ready-after
else
  # For ready.sh. Ten seconds more allow for the publication of the address, and for the peers' next attempt.
  echo $(($(cut -d. -f1 /proc/uptime) + DNS_CACHE_SECONDS + 10)) > /tmp/ready-after
fi
