#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# A pod's command: finds the pod's token in the list of seeds, and becomes the server.
set -euf
refuse() {
  echo "$POD_NAME does not start: $1. Nodes cannot join or leave a running ring; go back to the former values." >&2
  exit 2
}

token=
for seed in $DYNO_RING_SEEDS; do
  case $seed in "$POD_NAME".*) token=${seed##*:} host=${seed%%:*} ;; esac
done
[ -n "$token" ] || refuse "it is no node of the ring ($RING_LAYOUT)"

layout=/var/lib/dyno/chart-layout
if [ ! -s $layout ]; then
  echo "$RING_LAYOUT" >$layout.new
  sync $layout.new
  mv $layout.new $layout
fi
[ "$(cat $layout)" = "$RING_LAYOUT" ] ||
  refuse "its volume is of a ring with $(cat $layout), but the chart has $RING_LAYOUT"

export DYNO_RING_TOKENS="$token" DYNO_CLIENT_ANNOUNCE="${DYNO_CLIENT_ANNOUNCE:-$host:6379}"
exec dyno-server --config /etc/dyno/dyno.toml
