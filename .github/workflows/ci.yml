name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: swift:6.3.1-bookworm
      # Tests kill processes and wait for them to disappear, so process 1 must reap orphans.
      options: --init
    steps:
      - uses: actions/checkout@v6
        with:
          # The client tests of the newest release come from its commit.
          fetch-depth: 0
      # Debian 12 has Node 18, and the TypeScript client needs 20.
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      # The checkout belongs to another user than the container's root.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  # The README's commands on the debug build, with another C library and the oldest supported Swift.
  ubuntu:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: swift:6.2-noble
      options: --init
    steps:
      - uses: actions/checkout@v6
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: scripts/packages debian make
      - run: make demo
      - run: make faults
      - run: make test
