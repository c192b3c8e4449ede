# Starts the node of a spare pod. It hosts key spaces, and never helps to create a cluster.
set -eu
# For ready.sh, as in prepare.sh.
echo $(($(cut -d. -f1 /proc/uptime) + DNS_CACHE_SECONDS + 10)) > /tmp/ready-after
exec recoverkv node --config /etc/recoverkv/node.conf --address "$ADDRESS" --join "$SERVICE" --spare
