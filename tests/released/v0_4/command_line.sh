#!/usr/bin/env bash
# Uses the flags and the JSON that version 0.4.0 has added to the command line.
# MINICLOUD_DATA_DIR names a new cluster of one node, and minicloud is on the PATH.
set -euo pipefail
trap 'echo "line $LINENO failed" >&2' ERR

json() { minicloud "$@" --format json; }
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT

minicloud update --volume-copies 1 --volume-replace-after 20m
json info | jq -e '.volume_copies == 1 and .volume_replace_after_ms == 1200000'

echo -n first > "$folder/text"
minicloud volume create --copies 1 data
minicloud volume cp "$folder/text" data:
minicloud volume snapshot create data monday
minicloud volume clone data@monday trial
minicloud volume export trial | tar -xO text | grep -qx first
minicloud volume restore data@monday

json volume ls | jq -e 'map(.name) == ["data", "trial"] and all(.copies == 1 and .copies_in_sync == 1)'
json volume snapshot ls | jq -e 'map(.name) == ["data@monday"] and .[0].is_complete'
minicloud volume inspect data | jq -e '.[0].copy_details[0].state == "leading"'
test "$(minicloud volume rm trial)" = trial
test "$(minicloud volume snapshot rm data@monday)" = data@monday
test "$(minicloud volume ls --format '{{.Name}}')" = data
json events --since 1h --until 0s --filter type=volume --filter event=removed | jq -se 'any(.name == "trial")'

minicloud user create -q --role deployer --stack shop --hosts shop.localhost --ports 9000-9099 ci
json user ls | jq -e 'any(.name == "ci")'
json audit | jq -se 'length > 0'

minicloud service create --name cache --mount source=data,target=/data --add-host db:192.0.2.7 redis
minicloud service inspect cache | jq -e '.[0].spec.task.settings.hosts.db == ["192.0.2.7"]'
minicloud why cache
minicloud service rm cache
minicloud leave --force
