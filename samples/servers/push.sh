#!/bin/sh
# `bench push` from one server to another. The arguments of this script go to that command.
set -eu
cd "$(dirname "$0")"
# shellcheck source=/dev/null
. ./common.sh
start_servers db1 db2

create_endpoint db1
create_endpoint db2
trust db1 db2
# This gives the sending database its master key.
set_up db1 dialog-security --topology shop.toml --side from --anonymous

SSBROKER_TARGET_CONNECTION=$(cat "${work:?}/db2")
export SSBROKER_TARGET_CONNECTION
on db1 bench push --from-address TCP://db1:4022 --to-address TCP://db2:4022 "$@"
