#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# A pod's command. The first pods of the racks found the ring, and all others join it.
set -euf

layout=/var/lib/dyno/chart-layout
if [ ! -s $layout ]; then
  echo "$RING_LAYOUT" >$layout.new
  sync $layout.new
  mv $layout.new $layout
fi
if [ "$(cat $layout)" != "$RING_LAYOUT" ]; then
  echo "$POD_NAME does not start: its volume is of a ring with $(cat $layout), but the chart has $RING_LAYOUT. Go back to the former values." >&2
  exit 2
fi

host=$POD_NAME.$RING_DOMAIN
case $POD_NAME in
*-0) ;;
*) export DYNO_RING_JOIN="$RING_DOMAIN:8101" DYNO_RING_NODE="$host:8101" ;;
esac
export DYNO_CLIENT_ANNOUNCE="${DYNO_CLIENT_ANNOUNCE:-$host:6379}"
exec dyno-server --config /etc/dyno/dyno.toml
