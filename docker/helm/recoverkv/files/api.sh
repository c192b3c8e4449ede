# The functions with which prepare.sh and scale.sh use the Kubernetes API. The chart puts them in front of both.
core=api/v1/namespaces/$NAMESPACE
case $KUBERNETES_SERVICE_HOST in
  *:*) server="https://[$KUBERNETES_SERVICE_HOST]:$KUBERNETES_SERVICE_PORT" ;;
  *) server="https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT" ;;
esac

# api METHOD PATH [CURL OPTION]... The token is not an argument, which other processes could see.
api() {
  method=$1 path=$2
  shift 2
  curl --silent --show-error --fail --noproxy '*' --max-time 10 --cacert /api/ca.crt --header @/dev/fd/3 \
    --request "$method" "$@" "$server/$path?pretty=false" 3<<END
Authorization: Bearer $(cat /api/token)
END
}

# field NAME JSON prints the string that has this name.
field() { printf %s "$2" | sed -n 's/.*"'"$1"'":"\([^"]*\)".*/\1/p'; }

# patch_secret NAME DATA [VERSION] fails if a version is given and the Secret has changed since.
patch_secret() {
  printf '{"metadata":{%s},"data":{%s}}' "${3:+\"resourceVersion\":\"$3\"}" "$2" \
    | api PATCH "$core/secrets/$1" --data-binary @- --output /dev/null \
      --header 'Content-Type: application/merge-patch+json'
}

# Generates the nodes' shared secret, unless the user provides it. The chart 0.2.0 rendered the key "secret", so Helm
# deletes that key in an upgrade from it. The key "copy" brings it back.
keep_shared_secret() {
  [ -n "$SHARED_SECRET" ] || return 0
  shared=$(api GET "$core/secrets/$SHARED_SECRET") || return
  secret=$(field secret "$shared") copy=$(field copy "$shared")
  [ -z "$secret" ] || [ "$secret" != "$copy" ] || return 0
  secret=${secret:-${copy:-$(head -c 24 /dev/urandom | base64 | tr -d '\n' | base64)}}
  patch_secret "$SHARED_SECRET" "\"secret\":\"$secret\",\"copy\":\"$secret\"" "$(field resourceVersion "$shared")"
}

get_stateful_set() { api GET "apis/apps/v1/namespaces/$NAMESPACE/statefulsets/$STATEFUL_SET"; }

# The following functions read the variable stateful_set.
is_any_pod_ready() { printf %s "$stateful_set" | grep -q '"readyReplicas":[1-9]'; }

# replace_if_outdated ORDINAL
replace_if_outdated() {
  pod=$(api GET "$core/pods/$STATEFUL_SET-$1" 2> /dev/null) || return 0
  [ "$(field controller-revision-hash "$pod")" != "$(field updateRevision "$stateful_set")" ] || return 0
  echo "no pod is ready, so the outdated pod $STATEFUL_SET-$1 is replaced"
  api DELETE "$core/pods/$STATEFUL_SET-$1" --output /dev/null || true
}
