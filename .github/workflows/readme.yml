# Runs the commands of the README as a new user does: on Ubuntu, and with Docker.
name: readme

on:
  push:
    branches: [main]
  workflow_dispatch:

env:
  WRITE: '["CREATE TABLE crew (name TEXT)", ["INSERT INTO crew VALUES(?)", "Fiona"]]'

jobs:
  ubuntu:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: sudo env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" scripts/install-toolchain python
      - run: |
          scripts/run &
          until curl -fs localhost:4001/readyz; do kill -0 $!; sleep 5; done
          curl -fsS 'localhost:4001/db/execute?queue&wait' -d "$WRITE"
          curl -fsSG localhost:4001/db/query --data-urlencode 'q=SELECT * FROM crew' | grep Fiona
          kill $!
          wait $!
      # Tests make networks and mounts of their own, which Ubuntu allows only to root by default.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: scripts/test

  docker:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: docker compose up --build --detach
      - run: |
          curl -fsS --retry 30 --retry-delay 2 --retry-all-errors localhost:4001/readyz
          curl -fsS 'localhost:4001/db/execute?queue&wait' -d "$WRITE"
          docker compose kill node1
          curl -fsSG localhost:4003/db/query --data-urlencode 'q=SELECT * FROM crew' | grep Fiona
