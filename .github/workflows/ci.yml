# Builds and tests each change, as .ci/run does before it lands.
name: ci

on:
  push:
    branches: [main]
  pull_request:

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:12
      # The fault tests make networks and mounts of their own.
      options: --privileged
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: scripts/install-toolchain python go node
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/rqlite
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      # A push to main is compared with the last commit that passed, which the cache remembers.
      - run: .ci/run ${{ github.event.pull_request.base.sha }}
