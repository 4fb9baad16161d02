# Runs the tests that take too long for every change: the slow tier, new random seeds, fuzzing,
# sanitizers on the real server, and a rolling upgrade.
name: scheduled

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  EARLIER_RELEASE: d1c8fd06897ffabf4ea121b30f619fcd43424243  # 0.8.0

jobs:
  test:
    name: ${{ matrix.test }}
    runs-on: ubuntu-latest
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        test: [slow, soak, fuzz, asan, tsan, sqlite, upgrade]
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
      - run: scripts/setup ci

      - if: matrix.test == 'slow'
        run: scripts/test slow

      - if: matrix.test == 'soak'
        run: scripts/soak 60

      # Each run continues from the corpus of the previous one.
      - if: matrix.test == 'fuzz'
        uses: actions/cache@v4
        with:
          path: build/fuzz/corpus
          key: fuzz-corpus-${{ github.run_id }}
          restore-keys: fuzz-corpus-
      - if: matrix.test == 'fuzz'
        run: scripts/fuzz 120

      - if: endsWith(matrix.test, 'san')
        run: scripts/sanitize ${{ matrix.test }}
      - if: endsWith(matrix.test, 'san') && !cancelled()
        run: scripts/unit-tests ${{ matrix.test }}

      - if: matrix.test == 'sqlite'
        run: scripts/check-sqlite 60

      - if: matrix.test == 'upgrade'
        run: |
          git worktree add --detach /tmp/earlier "$EARLIER_RELEASE"
          /tmp/earlier/scripts/setup run
          /tmp/earlier/scripts/build release rqlited
          EARLIER_RQLITED=/tmp/earlier/build/release/bin/rqlited scripts/test faults/test_releases

      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.test }}-failure
          if-no-files-found: ignore
          path: |
            build/soak.log
            build/fuzz/*.log
            build/fuzz/*-crash-*
            build/fuzz/*-leak-*
            build/fuzz/*-oom-*
            build/fuzz/*-timeout-*
