#!/usr/bin/env bash
# Uses the routes that version 0.4.0 has added to the API.
# MINICLOUD_DATA_DIR names a new cluster of one node.
set -euo pipefail
trap 'echo "line $LINENO failed" >&2' ERR

api() {
    curl --silent --show-error --max-time 60 --unix-socket "$MINICLOUD_DATA_DIR/minicloud.sock" \
        --request "$1" "http://minicloud$2" ${3:+--data "$3"}
}

api GET /openapi.json | jq -e --rawfile routes "$(dirname "$0")/routes.txt" '
    [.paths | to_entries[] | .key as $path | .value | keys[] | "\(ascii_upcase) \($path)"] as $offered
    | ($routes | rtrimstr("\n") | split("\n")) - $offered == []'

api POST /v1/volumes '{"name": "data"}' | jq -e '.name == "data"'
api POST /v1/volumes/data/update '{"copies": 1}' | jq -e '.index > 0'
api POST /v1/volumes/data/snapshots '{"name": "monday"}' | jq -e '.name == "data@monday"'
api POST /v1/volumes/data/restore '{"snapshot": "data@monday"}' | jq -e '.name == "data" and .at_ms > 0'
api GET /v1/volumes/data/files | jq -e '. == []'
api GET /v1/snapshots | jq -e 'map(.name) == ["data@monday"]'
api DELETE /v1/volumes/data@monday | jq -e '.index > 0 and .warnings == []'
api DELETE /v1/volumes/data | jq -e '.index > 0 and .warnings == []'
api GET /v1/volumes | jq -e '. == []'

api GET /v1/users | jq -e '. == []'
api GET /v1/overview | jq -e 'type == "object"'
api POST '/v1/leave?force=true' | jq -e '.warnings == []'
