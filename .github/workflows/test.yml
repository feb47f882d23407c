name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests install Debian's packages, and create namespaces and mounts.
    container:
      image: rust:1.95-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - name: Prepare the container
        run: |
          apt-get update
          apt-get install --yes python3-pip python3-venv
          rustup component add clippy rustfmt
          git config --global --add safe.directory "$PWD"
      - run: cargo xtask test
