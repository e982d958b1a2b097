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

# To Dyno, * is only IPv4, and [::] is both families.
case $POD_IPS in
*:*)
  export DYNO_CLIENT_LISTEN="${DYNO_CLIENT_LISTEN:-*:6379}" DYNO_PEER_LISTEN="${DYNO_PEER_LISTEN:-*:8101}"
  export DYNO_MONITOR_LISTEN="${DYNO_MONITOR_LISTEN:-*:9121}"
  for name in DYNO_CLIENT_LISTEN DYNO_CLIENT_TLS_LISTEN DYNO_SENTINEL_LISTEN DYNO_PEER_LISTEN DYNO_MONITOR_LISTEN; do
    addresses=$(printenv $name) || continue
    # A list that names [::] itself has chosen its families.
    export "$name=$(echo "$addresses" | sed '/\[::]/!s/\*:/[::]:/g')"
  done
  ;;
esac

host=$POD_NAME.$RING_DOMAIN
case $POD_NAME in
*-0) ;;
*) export DYNO_RING_JOIN="$RING_DOMAIN:8101" DYNO_RING_NODE="$host:8101" ;;
esac
export DYNO_CLIENT_ANNOUNCE="${DYNO_CLIENT_ANNOUNCE:-$host:6379}"
exec dyno-server --config /etc/dyno/dyno.toml
