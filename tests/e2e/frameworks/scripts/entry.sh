#!/bin/sh
set -e
npm run migrate -- first
exec "$@"
