#!/bin/sh
# Builds app.wasm. Each build gives another digest, and would run the job again, so this script
# builds only after a change.
set -e

if [ ! -f app.wasm ] || [ -n "$(find ./*.js ./*.json ./*.wit -newer app.wasm)" ]; then
    [ -d node_modules ] || npm ci --ignore-scripts --no-audit --no-fund
    npm run --silent build
fi
