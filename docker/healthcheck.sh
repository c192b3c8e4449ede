#!/bin/sh
# The health check of a container: healthcheck.sh [NODE]
# Without NODE it succeeds if the node is live (/livez). With the node's id, it succeeds if the node is ready (/readyz).
# If the node serves no HTTP port, `recoverkv status` decides instead, which needs a client certificate with TLS.
# If you change the node's ports, set HEALTHCHECK_HTTP_PORT or HEALTHCHECK_CONTACT (host:port).
probe=livez
[ $# -eq 0 ] || probe=readyz

for scheme in http https; do
  # The certificate is not verified, because the request stays in the container and carries no secret.
  curl --silent --fail-with-body --insecure --noproxy '*' --max-time 5 \
    "$scheme://127.0.0.1:${HEALTHCHECK_HTTP_PORT:-14061}/$probe"
  case $? in
    0) exit 0 ;;
    22) exit 1 ;; # The node has responded with the reason.
    28) echo "no response from /$probe within 5 s"; exit 1 ;;
  esac
done

recoverkv status "$@" --timeout 5 --contact "${HEALTHCHECK_CONTACT:-$HOSTNAME:4051}"
case $probe:$? in
  *:0 | livez:1) exit 0 ;; # A node is live also while its cluster takes no writes.
  *) exit 1 ;;
esac
