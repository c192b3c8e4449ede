# The readiness probe. A rolling update or a drain stops the next pod as soon as this one is ready, so all other nodes
# must be able to resolve its new address by then. minReadySeconds would not delay a drain.
set -eu
if [ "$(cut -d. -f1 /proc/uptime)" -lt "$(cat /tmp/ready-after)" ]; then
  echo "DNS caches may still have the address of the previous pod"
  exit 1
fi
# The certificate is not verified, because the request stays in the pod and carries no secret.
exec curl --silent --show-error --fail-with-body --insecure --noproxy '*' --max-time 4 "$READY_URL"
